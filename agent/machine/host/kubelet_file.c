#include "agent/machine/host/kubelet_file.h"
#include "agent/base/common/root_file.h"
#include "agent/base/util/file.h"
#include "agent/state/manifests/documents.h"
#include "templates/manifest.h"
#include "templates/types.h"
#include "templates/words.h"
#include <errno.h>
#include <yaml.h>

#define RESOURCES "cpu memory ephemeral-storage pid"
#define SIGNALS                                                                                              \
        "memory.available allocatableMemory.available pid.available nodefs.available nodefs.inodesFree "     \
        "imagefs.available imagefs.inodesFree containerfs.available containerfs.inodesFree"

void kubelet_file_done(struct kubelet_file *f) {
        ynode_freep(&f->document);
        f->document = NULL;
}

static PRINTF_LIKE(2, 3) void reject(struct kubelet_file *f, const char *fmt, ...) {
        va_list ap;

        f->state = KUBELET_FILE_INVALID;
        va_start(ap, fmt);
        vsnprintf(f->problem, sizeof f->problem, fmt, ap);
        va_end(ap);
}

/* Tells a syntax error from a limit of documents_read(). The kubelet's parser is a port of libyaml. */
static void check_syntax(const char *text, struct kubelet_file *f) {
        yaml_parser_t parser;
        yaml_event_t event;
        unsigned depth = 0; /* libyaml needs quadratic time for deep nesting */

        if (!yaml_parser_initialize(&parser))
                return;
        yaml_parser_set_input_string(&parser, (const unsigned char *)text, strlen(text));
        for (bool ended = false; !ended && yaml_parser_parse(&parser, &event);) {
                depth += event.type == YAML_SEQUENCE_START_EVENT || event.type == YAML_MAPPING_START_EVENT;
                depth -= event.type == YAML_SEQUENCE_END_EVENT || event.type == YAML_MAPPING_END_EVENT;
                ended = event.type == YAML_DOCUMENT_END_EVENT || event.type == YAML_STREAM_END_EVENT ||
                        depth > 5 * YAML_COST_DEPTH_MAX;
                yaml_event_delete(&event);
        }
        if (parser.error == YAML_READER_ERROR)
                reject(f, "byte %zu: %s", parser.problem_offset, parser.problem);
        else if (parser.error == YAML_SCANNER_ERROR || parser.error == YAML_PARSER_ERROR)
                reject(f, "line %zu: %s", parser.problem_mark.line + 1, parser.problem);
        yaml_parser_delete(&parser);
}

static int keep_first(void *userdata, json_t *document, unsigned line, struct error *e) {
        const size_t size = json_dumpb(document, NULL, 0, JSON_ENCODE_ANY);
        CLEANUP(secret_freep) char *text = calloc(size + 1, 1);
        struct kubelet_file *f = userdata;

        (void)line, (void)e;
        if (!json_is_object(document))
                reject(f, "the document is not a map");
        else if (text && json_dumpb(document, text, size, 0) == size)
                (void)tmpl_doc_parse(text, size, "", &f->document, NULL); /* a failure leaves it unknown */
        return -ECANCELED;
}

/* Accepts at least all quantities and percentages. */
static bool is_amount(const char *text) {
        const size_t digits = strspn(text, "+.0123456789");
        const char *unit = text + digits;

        return digits > 0 &&
               (!*unit || strchr("eE", *unit) || words_have("% n u m k M G T P Ki Mi Gi Ti Pi", unit));
}

/* A line with too much indentation becomes an entry of the map above it. */
static void check_amounts(struct kubelet_file *f, const char *field, const char *keys) {
        const struct ynode *map = ynode_get(f->document, field);

        if (!map || (map->kind == YNODE_SCALAR && map->type == YTYPE_NULL))
                return;
        if (map->kind != YNODE_MAP) {
                reject(f, "%s must be a map", field);
                return;
        }
        for (size_t i = 0; i < map->n; i++) {
                const char *key = map->keys[i]->value;

                if (map->items[i]->kind == YNODE_SCALAR && map->items[i]->type == YTYPE_NULL)
                        continue; /* a drop-in removes an entry in this way */
                if (!words_have(keys, key) && !strstr(key, "hugepages-"))
                        reject(f, "%s cannot contain %.60s; check the indentation", field, key);
                else if (!is_amount(ynode_text(map, key)))
                        reject(f, "%s.%.60s is not a quantity", field, key);
        }
}

static void check_config(struct kubelet_file *f) {
        check_amounts(f, "systemReserved", RESOURCES);
        check_amounts(f, "kubeReserved", RESOURCES);
        check_amounts(f, "evictionHard", SIGNALS);
        check_amounts(f, "evictionSoft", SIGNALS);
}

static size_t length_of(const struct ynode *list) {
        return list && list->kind == YNODE_LIST ? list->n : 0;
}

static bool has_volume(const struct ynode *spec, const char *name) {
        const struct ynode *volumes = ynode_get(spec, "volumes");

        for (size_t i = 0; i < length_of(volumes); i++)
                if (!strcmp(ynode_text(volumes->items[i], "name"), name))
                        return true;
        return false;
}

static void check_container(struct kubelet_file *f, const struct ynode *spec, const struct ynode *container) {
        const struct ynode *mounts = ynode_get(container, "volumeMounts"),
                           *command = ynode_get(container, "command");

        if (!*ynode_text(container, "name") || !*ynode_text(container, "image"))
                reject(f, "a container has no name or no image");
        for (size_t i = 0; i < length_of(command); i++)
                if (command->items[i]->kind != YNODE_SCALAR)
                        reject(f, "item %zu of a command is not a string", i + 1);
        for (size_t i = 0; i < length_of(mounts); i++)
                if (!has_volume(spec, ynode_text(mounts->items[i], "name")))
                        reject(f, "the volume \"%.60s\" is mounted but not defined",
                               ynode_text(mounts->items[i], "name"));
}

static void check_pod(struct kubelet_file *f) {
        const struct ynode *spec = ynode_get(f->document, "spec"),
                           *containers = ynode_get(spec, "containers");

        if (length_of(containers) == 0)
                reject(f, "spec.containers lists no container");
        for (size_t i = 0; i < length_of(containers); i++)
                check_container(f, spec, containers->items[i]);
}

static void check_document(struct kubelet_file *f, const char *kind) {
        const bool is_pod = !strcmp(kind, KUBELET_KIND_POD);
        const char *version = is_pod ? "v1" : "kubelet.config.k8s.io/v1";

        f->state = KUBELET_FILE_VALID;
        if (strcmp(ynode_text(f->document, "kind"), kind) != 0 ||
            strncmp(ynode_text(f->document, "apiVersion"), version, strlen(version)) != 0) {
                reject(f, "apiVersion and kind are not those of a %s", kind);
                return;
        }
        if (is_pod)
                check_pod(f);
        else
                check_config(f);
        if (f->state == KUBELET_FILE_VALID &&
            tmpl_find_wrong_type(f->document, f->problem, sizeof f->problem))
                f->state = KUBELET_FILE_INVALID;
}

void kubelet_file_parse(const char *text, const char *kind, struct kubelet_file *ret) {
        struct documents_input input = { 0 };
        struct error unused;
        int r;

        *ret = (struct kubelet_file){ .state = KUBELET_FILE_UNKNOWN };
        if ((unsigned char)*text >= 0xfe) /* UTF-16, which the kubelet reads */
                return;
        r = documents_read(&input, text, strlen(text), "", keep_first, ret, &unused);
        str_list_done(&input.warnings);
        if (r == 0)
                reject(ret, "the file is empty");
        else if (r != -ECANCELED)
                check_syntax(text, ret);
        else if (ret->document)
                check_document(ret, kind);
        if (ret->state != KUBELET_FILE_VALID)
                kubelet_file_done(ret);
}

void kubelet_file_load(const char *root, const char *path, const char *kind, struct kubelet_file *ret) {
        CLEANUP(secret_freep) char *text = root_read(root, path);

        *ret = (struct kubelet_file){ .state = KUBELET_FILE_UNKNOWN };
        if (text)
                kubelet_file_parse(text, kind, ret);
}
