/* The list of the API objects that the phases of init create, read from their templates. Pure. */
#ifndef AGENT_RENDER_OBJECT_LIST_H
#define AGENT_RENDER_OBJECT_LIST_H

#include "agent/base/clients/kube.h"
#include "agent/base/config/settings.h"

/* The objects of one template, or of one add-on. */
struct object_group {
        const char *name;         /* of the template or the add-on */
        const char *phase, *sub;  /* which create the objects; `sub` may be "" */
        const char *effect;       /* of a missing object, after "so" */
        const char *setting;      /* that turns the add-on off; NULL for a template */
        const char *created_with; /* the group that shows whether this one was created; NULL: only itself */
        bool on_vip;              /* the endpoints of the Service `kubernetes`, if they point to the VIP */
};
extern const struct object_group object_groups[]; /* ends with a NULL name */

const struct object_group *object_group_find(const char *name);
/* Tells whether this configuration asks for the group. Only the first master knows what init has skipped. */
bool object_group_is_wanted(const struct object_group *g, const struct config *c);

struct listed_object {
        char api_version[64], kind[64], namespace[64], name[128];
};
/* Returns false past the last object. An add-on's workload is its last object. */
bool object_group_at(const struct object_group *g, size_t i, struct listed_object *ret);
/* The result borrows from *o. */
struct kube_ref listed_object_ref(const struct listed_object *o);

#endif
