/* The check of the masters' triarch releases in a preview. */
#include "agent/base/clients/agent.h"
#include "agent/base/common/release.h"
#include "agent/lifecycle/rollout/propose/preview_check.h"
#include "version.h"

#define TOO_OLD "%s runs triarch %s, which is too old. " RELEASE_ADVICE

/* COMPAT(0.7.0): its command refuses some changes unless each answer has these fields. Its own answer has
 * all of them, but no "release". */
static const char *const marks[] = { "serviceAddresses", "waitsForWorkers", "keyRing",   "rotatesKeys",
                                     "nodeFailover",     "largeManifests",  "imageTags", "memoryReserve" };

void preview_add_release(json_t *answer) {
        json_object_set_new(answer, "release", json_string(TRIARCH_VERSION));
        for (size_t i = 0; i < ARRAY_SIZE(marks); i++)
                json_object_set_new(answer, marks[i], json_true());
}

static bool lacks_mark(const json_t *answer) {
        for (size_t i = 0; i < ARRAY_SIZE(marks); i++)
                if (!json_object_get(answer, marks[i]))
                        return true;
        return false;
}

/* An older master must not keep the operator from leaving a bad configuration, or from looking at drift. */
static enum finding_level level_of(const struct preview *p) {
        const bool rolls_back =
                p->request.kind == RECORD_DOWNGRADE || p->proposal->undoes || p->proposal->undoes_rotation;

        return rolls_back || json_array_size(p->request.route) == 0 ? FINDING_WARNING : FINDING_ERROR;
}

/* COMPAT(0.7.0): if the answer has no release, the agents tell it, but only over the authenticated transport.
 * Afterwards, such an answer is too old. */
static void check_answer(const struct preview *p, const json_t *answer, const json_t *members) {
        const char *node = json_text(answer, "node"), *stated = json_text(answer, "release");
        const char *version = *stated ? stated : json_text(json_find(members, "name", node), "version");
        const enum release_support support = release_support_of(version);

        if (support == RELEASE_TOO_OLD)
                finding_add(p->findings, level_of(p), TOO_OLD, node, version);
        else if (!*stated && lacks_mark(answer))
                finding_add(p->findings, level_of(p), TOO_OLD, node, "0.4.0 or earlier");
        else if (support == RELEASE_UNKNOWN)
                finding_add(p->findings, FINDING_NOTE,
                            "the triarch release of %s is unknown. Make sure that `triarch version` "
                            "prints " RELEASE_OLDEST " or later there",
                            node);
}

void preview_check_releases(const struct preview *p, const json_t *members) {
        const json_t *answer;
        size_t i;

        json_array_foreach(p->answers, i, answer) {
                if (json_flag(answer, "done")) /* the others have an error already */
                        check_answer(p, answer, members);
        }
}

void preview_check_for_asker(const struct preview_request *q, const char *own, const json_t *members,
                             json_t *findings) {
        const json_t *member;
        size_t i;

        if (json_array_size(q->route) == 0 || q->kind == RECORD_DOWNGRADE)
                return;
        json_array_foreach(members, i, member) {
                const char *node = json_text(member, "name"), *version = json_text(member, "version");
                const bool is_first = json_find(members, "name", node) == member; /* one for each interface */

                if (is_first && release_support_of(version) == RELEASE_TOO_OLD)
                        finding_add(findings, FINDING_ERROR,
                                    TOO_OLD ". To roll back a change before that, run the command on %s",
                                    node, version, own);
        }
}

json_t *preview_members(const struct config *own) {
        CLEANUP(jread_decref) json_t *report = NULL;
        struct error unused;

        if (agent_status(own->socket_path, &report, &unused) < 0)
                return NULL;
        return json_incref(json_object_get(report, "members"));
}
