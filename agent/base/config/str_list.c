#include "agent/base/config/settings.h"
#include <errno.h>

int str_list_add(struct str_list *list, const char *value) {
        if (!ARRAY_RESIZE(list->items, list->n + 2))
                return -ENOMEM;
        if (!(list->items[list->n] = strdup(value)))
                return -ENOMEM;
        list->items[++list->n] = NULL;
        return 0;
}

void str_list_done(struct str_list *list) {
        for (size_t i = 0; i < list->n; i++)
                free(list->items[i]);
        free(list->items);
        *list = (struct str_list){ 0 };
}

bool str_list_has(const struct str_list *list, const char *value) {
        for (size_t i = 0; i < list->n; i++)
                if (!strcmp(list->items[i], value))
                        return true;
        return false;
}
