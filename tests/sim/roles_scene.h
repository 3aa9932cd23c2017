/* The scene of one story of roles_sim, and the tables of the stories. */
#ifndef TESTS_SIM_ROLES_SCENE_H
#define TESTS_SIM_ROLES_SCENE_H

#include "agent/base/util/macros.h"
#include "tests/sim/usability_world.h"

#define MS(n)            ((uint64_t)(n) * 1000)
#define CLAIM(condition) claim(s, (condition), #condition)

struct scene {
        struct us_world w;
        size_t sick; /* it leads etcd at first */
        struct us_roles *its;
        uint64_t took_us;
        const char *violated;
};

struct story {
        const char *name;
        void (*run)(struct scene *s, unsigned argument);
        unsigned argument;
};
#define STORY(run, argument) { #run "/" #argument, run, argument }
extern const struct story single_stories[], repeated_stories[];
extern const size_t n_single_stories, n_repeated_stories;

static inline void claim(struct scene *s, bool holds, const char *text) {
        if (!holds && !s->violated)
                s->violated = text;
}

static inline bool within(struct scene *s, unsigned seconds, bool (*happened)(const struct scene *s)) {
        for (; !happened(s) && s->took_us < US_SEC(seconds); s->took_us += MS(100))
                us_run(&s->w, MS(100));
        return happened(s);
}

static inline size_t count_masters(const struct scene *s) {
        return s->w.n - s->w.witness;
}

#endif
