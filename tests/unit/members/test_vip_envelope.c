/* The virtual address's keys as etcd has them: each listed master opens them, nobody else does. */
#include "agent/base/util/macros.h"
#include "agent/state/members/vip_envelope.h"
#include "tests/unit/tmpdir.h"
#include <errno.h>

static const char plain[] = "send 1 00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff\n";

static struct vip_envelope_pair pair_at(void *state, const char *name) {
        struct vip_envelope_pair p;
        struct error e = { 0 };
        char path[PATH_MAX];

        if (vip_envelope_pair(tmp_path(state, name, path), &p, &e) < 0)
                fail_msg("%s", e.message);
        return p;
}

static void add(struct vip_envelope_to *to, const struct vip_envelope_pair *p) {
        memcpy(to->v[to->n++], p->public, sizeof p->public);
}

static void test_a_pair_is_made_once(void **state) {
        struct vip_envelope_pair first = pair_at(*state, "key"), second = pair_at(*state, "key"),
                                 other = pair_at(*state, "other");
        char path[PATH_MAX];
        struct stat st;

        assert_memory_equal(&first, &second, sizeof first);
        assert_memory_not_equal(first.public, other.public, sizeof first.public);
        assert_int_equal(stat(tmp_path(*state, "key", path), &st), 0);
        assert_int_equal(st.st_mode & 07777, 0600);
}

static void test_a_broken_file_is_named(void **state) {
        static const char *const texts[] = {
                "", "00112233\n", "no digits at all, and as long as a key has to be: sixty-four, yes\n"
        };
        char path[PATH_MAX];

        tmp_path(*state, "key", path);
        for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
                struct vip_envelope_pair p;
                struct error e = { 0 };
                FILE *f = fopen(path, "w");

                assert_non_null(f);
                fputs(texts[i], f);
                fclose(f);
                assert_true(vip_envelope_pair(path, &p, &e) < 0);
                assert_string_equal(e.file, path);
                assert_non_null(strstr(e.message, "remove the file"));
        }
}

static void test_it_opens_for_whom_it_was_sealed(void **state) {
        struct vip_envelope_pair a = pair_at(*state, "a"), b = pair_at(*state, "b"),
                                 gone = pair_at(*state, "c");
        CLEANUP(freep) char *sealed = NULL;
        struct vip_envelope_to to = { 0 }, read;
        size_t size, n;

        add(&to, &a);
        add(&to, &b);
        assert_int_equal(vip_envelope_seal(&to, plain, strlen(plain), &sealed, &size), 0);
        assert_null(memmem(sealed, size, plain + 7, 16));
        assert_int_equal(vip_envelope_read_to(sealed, size, &read), 0);
        assert_true(vip_envelope_same(&to, &read));
        for (size_t i = 0; i < 2; i++) {
                CLEANUP(freep) char *got = NULL;

                assert_int_equal(vip_envelope_open(sealed, size, i ? &b : &a, &got, &n), 0);
                assert_int_equal(n, strlen(plain));
                assert_string_equal(got, plain);
        }
        assert_int_equal(vip_envelope_open(sealed, size, &gone, &(char *){ NULL }, &n), -EACCES);
        assert_false(vip_envelope_has(&read, gone.public));
        add(&read, &gone);
        assert_false(vip_envelope_same(&to, &read));
        assert_false(vip_envelope_same(&read, &to));
}

static void test_what_was_changed_does_not_open(void **state) {
        struct vip_envelope_pair a = pair_at(*state, "a");
        CLEANUP(freep) char *sealed = NULL;
        struct vip_envelope_to to = { 0 };
        size_t size, n;
        char *box;

        add(&to, &a);
        assert_int_equal(vip_envelope_seal(&to, plain, strlen(plain), &sealed, &size), 0);
        assert_non_null(box = strstr(sealed, "\"box\": \""));
        box += strlen("\"box\": \"") + 200;
        *box = *box == '0' ? '1' : '0';
        assert_int_equal(vip_envelope_open(sealed, size, &a, &(char *){ NULL }, &n), -EBADMSG);
}

/* As etcd has them from a version that does not seal. */
static void test_plain_text_is_not_sealed(void **state) {
        struct vip_envelope_to to;

        (void)state;
        assert_int_equal(vip_envelope_read_to(plain, strlen(plain), &to), -EBADMSG);
        assert_int_equal(vip_envelope_seal(&(struct vip_envelope_to){ 0 }, plain, strlen(plain),
                                           &(char *){ NULL }, &(size_t){ 0 }),
                         -EINVAL);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_a_pair_is_made_once),
                tmp_test(test_a_broken_file_is_named),
                tmp_test(test_it_opens_for_whom_it_was_sealed),
                tmp_test(test_what_was_changed_does_not_open),
                cmocka_unit_test(test_plain_text_is_not_sealed),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
