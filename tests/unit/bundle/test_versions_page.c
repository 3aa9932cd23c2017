/* Generates the tables of releases and defaults in docs/reference/kubernetes.md. */
#include "agent/machine/bundle/digests.h"
#include "templates/releases.h"
#include "templates/render.h"
#include "tests/unit/doc_page.h"

#define PAGE "docs/reference/kubernetes.md"

static void print_image(FILE *f, const char *name) {
        const struct tmpl_values v = { .kubernetes_version = TMPL_DEFAULT_VERSION,
                                       .flannel_image_repository = "r",
                                       .image_repository = "r",
                                       .network_policies = true };
        char image[128];

        assert_int_equal(tmpl_image_named(&v, name, image, sizeof image), 0);
        fprintf(f, "| %s | %s |\n", name, strchr(image, ':') + 1);
}

static void print_defaults(FILE *f) {
        fputs("| program | version |\n| --- | --- |\n", f);
        fputs("| Kubernetes | " TMPL_DEFAULT_VERSION " |\n", f);
        fputs("| containerd | " BUNDLE_CONTAINERD_VERSION " |\n", f);
        fputs("| runc | " BUNDLE_RUNC_VERSION " |\n", f);
        fputs("| CNI plugins | " BUNDLE_CNI_VERSION " |\n", f);
        print_image(f, "flannel");
        print_image(f, "flannel-cni-plugin");
        print_image(f, "kube-network-policies");
}

static void print_releases(FILE *f) {
        fputs("| newest known release | end of life | etcd | CoreDNS | patch levels with built-in digests "
              "|\n",
              f);
        fputs("| --- | --- | --- | --- | --- |\n", f);
        for (unsigned minor = tmpl_minor_last(); minor >= tmpl_minor_first(); minor--) {
                char version[TMPL_VERSION_SIZE], digest[OCI_DIGEST];
                const struct tmpl_version *row;

                snprintf(version, sizeof version, "v1.%u.%u", minor, tmpl_patch_newest(minor));
                row = tmpl_version_find(version);
                fprintf(f, "| %s | %s | %s | %s |", version, tmpl_end_of_life_date(version), row->etcd,
                        row->coredns);
                for (unsigned patch = 0; patch <= tmpl_patch_newest(minor); patch++) {
                        snprintf(version, sizeof version, "1.%u.%u", minor, patch);
                        if (digests_known(BUNDLE_KUBELET, version, digest))
                                fprintf(f, " .%u", patch);
                }
                fputs(" |\n", f);
        }
}

static void set_table(char **page, const char *heading, void (*print)(FILE *f)) {
        CLEANUP(freep) char *table = NULL;
        size_t size;
        FILE *f = open_memstream(&table, &size);

        assert_non_null(f);
        print(f);
        assert_int_equal(fclose(f), 0);
        doc_set_table(page, heading, table);
}

static void test_page_is_up_to_date(void **state) {
        CLEANUP(freep) char *page = doc_read(PAGE);

        (void)state;
        set_table(&page, "Defaults", print_defaults);
        set_table(&page, "Releases", print_releases);
        doc_expect(PAGE, page);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_page_is_up_to_date) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
