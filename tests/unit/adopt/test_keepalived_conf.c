/* keepalived.conf: what is taken from it, what is said of the rest, and where mistakes are. */
#include "agent/base/util/file.h"
#include "agent/lifecycle/adopt/keepalived_conf.h"
#include "tests/unit/tmpdir.h"

static struct keepalived_conf *parse(const char *text) {
        struct keepalived_conf *c = NULL;
        struct error e = { 0 };

        if (keepalived_conf_parse(text, strlen(text), "k.conf", &c, &e) < 0)
                fail_msg("line %u: %s", e.line, e.message);
        return c;
}

static const struct keepalived_note *find_note(const struct keepalived_conf *c, const char *part) {
        for (size_t i = 0; i < c->n_notes; i++)
                if (strstr(c->notes[i].text, part))
                        return &c->notes[i];
        return NULL;
}

static void expect_refusal(const char *text, unsigned line, const char *name) {
        CLEANUP(keepalived_conf_freep) struct keepalived_conf *c = parse(text);

        for (size_t i = 0; i < c->n_notes; i++)
                if (c->notes[i].refusal && !strcmp(c->notes[i].refusal, name)) {
                        assert_int_equal(c->notes[i].line, line);
                        return;
                }
        fail_msg("no %s", name);
}

#define MINIMAL "vrrp_instance a {\n interface eth0\n virtual_router_id 51\n virtual_ipaddress { 10.0.0.9 }\n"

static void defaults_are_keepalived_s(void **state) {
        CLEANUP(keepalived_conf_freep) struct keepalived_conf *c = parse(MINIMAL "}");
        const struct keepalived_instance *i = &c->instances[0];

        (void)state;
        assert_int_equal(c->n_instances, 1);
        assert_int_equal(c->n_notes, 0);
        assert_string_equal(i->name, "a");
        assert_string_equal(i->interface, "eth0");
        assert_int_equal(i->vrid, 51);
        assert_int_equal(i->priority, 100);
        assert_int_equal(i->version, 2);
        assert_int_equal(i->interval_us, 1000000);
        assert_int_equal(i->n_peers, 0);
        assert_int_equal(i->n_addresses, 1);
        assert_string_equal(vrrp_ip_text(&i->addresses[0].ip).v, "10.0.0.9");
        assert_int_equal(i->addresses[0].prefix, 32);
        assert_false(i->nopreempt || i->no_accept || i->use_vmac);
}

static void everything_that_is_taken(void **state) {
        CLEANUP(keepalived_conf_freep)
        struct keepalived_conf *c =
                parse("vrrp_instance \"the one\" # comment\n{\n"
                      " version 3\n interface bond0\n virtual_router_id 7\n priority 150\n"
                      " advert_int 0.25 ! another\n nopreempt\n preempt_delay 2.5\n"
                      " no_accept\n use_vmac\n unicast_src_ip 10.1.2.3\n"
                      " unicast_peer {\n  10.1.2.4\n  10.1.2.5\n }\n"
                      " virtual_ipaddress\n {\n  10.1.2.9/24 dev bond0 scope global\n"
                      "  10.1.2.10/24\n }\n}\nglobal_defs { vrrp_version 2\n}\n");
        const struct keepalived_instance *i = &c->instances[0];

        (void)state;
        assert_string_equal(i->name, "the one");
        assert_int_equal(i->version, 3);
        assert_int_equal(i->priority, 150);
        assert_int_equal(i->interval_us, 250000);
        assert_int_equal(i->preempt_delay_us, 2500000);
        assert_true(i->nopreempt && i->no_accept && i->use_vmac);
        assert_string_equal(vrrp_ip_text(&i->source).v, "10.1.2.3");
        assert_int_equal(i->n_peers, 2);
        assert_string_equal(vrrp_ip_text(&i->peers[1]).v, "10.1.2.5");
        assert_int_equal(i->n_addresses, 2);
        assert_int_equal(i->addresses[0].prefix, 24);
        assert_int_equal(c->n_notes, 0);
}

/* What keepalived sends while all is well is what the others compare with. */
static void positive_weights_count(void **state) {
        CLEANUP(keepalived_conf_freep)
        struct keepalived_conf *c = parse(
                "vrrp_script good { script x\n weight 20\n}\nvrrp_script bad { script x\n weight -30\n}\n"
                "vrrp_script other { script x\n weight 50\n}\n" MINIMAL
                " priority 100\n track_script {\n good\n bad\n other weight 5\n }\n"
                " track_interface {\n eth1 weight 7\n eth2\n }\n}\n");

        (void)state;
        assert_int_equal(c->instances[0].priority, 132);
        assert_non_null(find_note(c, "track_script good"));
}

static void what_is_left_is_said(void **state) {
        CLEANUP(keepalived_conf_freep)
        struct keepalived_conf *c = parse(MINIMAL " notify_master /x\n frobnicate 7\n}\n");

        (void)state;
        assert_int_equal(c->n_notes, 2);
        assert_int_equal(find_note(c, "notify_master")->line, 5);
        assert_null(find_note(c, "notify_master")->refusal);
        assert_int_equal(find_note(c, "frobnicate: unknown")->line, 6);
}

static void what_cannot_be_left_is_refused(void **state) {
        CLEANUP(keepalived_conf_freep)
        struct keepalived_conf *c = parse(MINIMAL " version 3\n authentication { auth_type PASS\n }\n}\n");

        (void)state;
        assert_null(find_note(c, "authentication")->refusal);
        expect_refusal(
                MINIMAL
                " authentication { auth_type PASS\n auth_pass x }\n}\n"
                "vrrp_instance b { interface eth1\n virtual_router_id 51\n virtual_ipaddress { 10.1.0.9 }\n"
                " authentication { auth_type PASS\n auth_pass y }\n}",
                11, "Authentication");
        expect_refusal(MINIMAL " mcast_dst_ip 224.0.0.19\n}", 5, "mcast_dst_ip");
        expect_refusal(MINIMAL " vmac_xmit_base\n use_vmac\n}", 5, "vmac_xmit_base");
        expect_refusal(MINIMAL " old_unicast_checksum\n version 3\n unicast_peer { 10.0.0.2 }\n}", 5,
                       "old_unicast_checksum");
        expect_refusal(MINIMAL " authentication { auth_type PASS\n auth_pass K8s\\#pw\n }\n}", 5,
                       "Authentication");
        expect_refusal(MINIMAL " authentication { auth_type PASS\n auth_pass \"a\\!b\"\n }\n}", 5,
                       "Authentication");
        expect_refusal(MINIMAL " auth_hmac {\n key 1 hex:00\n active_key 1\n }\n}", 5, "auth_hmac");
        expect_refusal(MINIMAL " authentication { auth_type AH\n auth_pass x\n }\n}", 5, "Authentication");
        expect_refusal(MINIMAL " unicast_ttl 64\n unicast_peer { 10.0.0.2 }\n}", 5, "unicast_ttl");
        expect_refusal("vrrp_instance a {\n interface eth0\n virtual_router_id 51\n"
                       " virtual_ipaddress { fd00::9 }\n unicast_peer { fd00::2 }\n}",
                       1, "unicast_ttl");
        expect_refusal(MINIMAL " priority 255\n}", 5, "AddressOwner");
        expect_refusal(MINIMAL " virtual_routes { 10.0.0.0/8 via 10.0.0.1\n }\n}", 5, "virtual_routes");
        expect_refusal(MINIMAL " virtual_ipaddress_excluded { 10.0.0.10\n }\n}", 5,
                       "virtual_ipaddress_excluded");
        expect_refusal(MINIMAL "}\nvirtual_server 10.0.0.9 443 {\n real_server 10.0.0.1 443 {\n }\n}\n", 6,
                       "virtual_server");
        expect_refusal(MINIMAL "}\nvrrp_sync_group g { group {\n a\n b\n }\n}\n"
                               "vrrp_instance b { virtual_router_id 2 }\n",
                       6, "vrrp_sync_group");
        expect_refusal("global_defs {\n vrrp_mcast_group4 224.0.0.19\n}\n" MINIMAL "}", 2,
                       "vrrp_mcast_group4");
        expect_refusal("vrrp_instance a {\n interface eth0\n virtual_router_id 1\n"
                       " virtual_ipaddress { 10.0.0.1 dev eth1 }\n}",
                       4, "AddressInterface");
}

static void strictness_and_default_interface(void **state) {
        CLEANUP(keepalived_conf_freep)
        struct keepalived_conf *c = parse("global_defs {\n vrrp_strict\n default_interface eth7\n}\n"
                                          "vrrp_instance a { virtual_router_id 1\n virtual_ipaddress {\n"
                                          "10.0.0.1\n }\n}\nvrrp_instance b { virtual_router_id 2\n accept\n"
                                          "virtual_ipaddress {\n10.0.0.2\n }\n}\n"
                                          "vrrp_instance c { virtual_router_id 3\n strict_mode off\n"
                                          "virtual_ipaddress {\n10.0.0.3\n }\n}\n");

        (void)state;
        assert_true(c->instances[0].no_accept && c->instances[0].strict);
        assert_true(c->instances[1].no_accept); /* strictness wins over accept */
        assert_false(c->instances[2].no_accept || c->instances[2].strict);
        assert_string_equal(c->instances[0].interface, "eth7");
}

/* What keepalived 2.2.7 has in force for the same file: its data dump (SIGUSR1). */
static void the_same_is_in_force_as_with_keepalived(void **state) {
        static const struct {
                const char *statements;
                unsigned priority, interval_ms, delay_ms;
                bool nopreempt;
                uint8_t version;
        } known[] = {
                { " state MASTER\n", 255, 1000, 0, false, 2 },
                { " state BACKUP\n", 100, 1000, 0, false, 2 },
                { " state master\n", 100, 1000, 0, false, 2 },
                { " state MASTER\n priority 0\n", 100, 1000, 0, false, 2 },
                { " priority 256\n", 100, 1000, 0, false, 2 },
                { " priority \"120\"\n", 120, 1000, 0, false, 2 },
                { " priority 90\n priority 110\n", 110, 1000, 0, false, 2 },
                { " state MASTER\n priority 100\n nopreempt\n", 100, 1000, 0, false, 2 },
                { " nopreempt\n state MASTER\n priority 100\n", 100, 1000, 0, false, 2 },
                { " priority 100\n nopreempt\n", 100, 1000, 0, true, 2 },
                { " nopreempt\n preempt\n", 100, 1000, 0, false, 2 },
                { " preempt\n nopreempt\n", 100, 1000, 0, true, 2 },
                { " priority 255\n nopreempt\n", 255, 1000, 0, false, 2 },
                { " state MASTER\n priority 100\n preempt_delay 5\n", 100, 1000, 0, false, 2 },
                { " preempt_delay 3\n", 100, 1000, 3000, false, 2 },
                { " preempt_delay 2000\n", 100, 1000, 0, false, 2 },
                { " strict_mode on\n preempt_delay 3\n", 100, 1000, 0, false, 2 },
                { " strict_mode on\n state MASTER\n priority 100\n nopreempt\n", 100, 1000, 0, true, 2 },
                { " advert_int 0.5\n", 100, 1000, 0, false, 2 },
                { " advert_int 1.5\n", 100, 2000, 0, false, 2 },
                { " advert_int 2.4\n", 100, 2000, 0, false, 2 },
                { " advert_int 300\n", 100, 1000, 0, false, 2 },
                { " advert_int 0.5\n version 3\n", 100, 500, 0, false, 3 },
                { " version 3\n advert_int 0.255\n", 100, 260, 0, false, 3 },
                { " version 3\n advert_int 50\n", 100, 40950, 0, false, 3 },
                { " version 3\n advert_int 0.005\n", 100, 1000, 0, false, 3 },
                { " version 4\n", 100, 1000, 0, false, 2 },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(known); i++) {
                char text[512];

                snprintf(text, sizeof text, MINIMAL "%s}\n", known[i].statements);
                CLEANUP(keepalived_conf_freep) struct keepalived_conf *c = parse(text);
                const struct keepalived_instance *k = &c->instances[0];

                if (k->priority != known[i].priority || k->interval_us != known[i].interval_ms * 1000 ||
                    k->preempt_delay_us != known[i].delay_ms * 1000 || k->nopreempt != known[i].nopreempt ||
                    k->version != known[i].version)
                        fail_msg("\"%s\": priority %u, %u us, delay %u us, nopreempt %d, version %u",
                                 known[i].statements, k->priority, k->interval_us, k->preempt_delay_us,
                                 k->nopreempt, k->version);
        }
}

/* In force there: "Authentication type = none". */
static void authentication_that_keepalived_does_not_do(void **state) {
        static const char *const none[] = {
                " strict_mode on\n authentication {\n auth_type PASS\n auth_pass x\n }\n",
                " authentication {\n auth_type PASS\n auth_pass x\n }\n version 3\n",
                " authentication {\n auth_type PASS\n }\n",
                " authentication {\n auth_pass x\n }\n",
                " authentication {\n auth_type NONE\n auth_pass x\n }\n",
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(none); i++) {
                char text[512];

                snprintf(text, sizeof text, MINIMAL "%s}\n", none[i]);
                CLEANUP(keepalived_conf_freep) struct keepalived_conf *c = parse(text);
                const struct keepalived_note *n = find_note(c, "keepalived does not authenticate either");

                assert_non_null(n);
                assert_true(n->read_as && !n->refusal);
        }
}

static void what_keepalived_passes_over(void **state) {
        CLEANUP(keepalived_conf_freep)
        struct keepalived_conf *c =
                parse(MINIMAL " virtual_ipaddress {\n 10.0.0.300\n 10.0.0.10/33\n fe80::1\n"
                              " 10.0.0.11/24 10.0.0.12\n }\n track_script {\n nobody\n }\n"
                              " unicast_peer {\n me\n }\n}\n"
                              "vrrp_instance a {\n virtual_router_id 9\n}\n"
                              "vrrp_instance empty {\n virtual_router_id 8\n}\n");
        const struct keepalived_instance *i = &c->instances[0];

        (void)state;
        assert_int_equal(c->n_instances, 1);
        assert_int_equal(i->n_addresses, 3);
        assert_int_equal(i->addresses[1].prefix, 32);
        assert_int_equal(i->addresses[2].prefix, 24);
        assert_int_equal(i->n_peers, 0);
        assert_int_equal(find_note(c, "10.0.0.300 is not a valid IP address")->line, 6);
        assert_int_equal(
                find_note(c, "10.0.0.10/33 has an invalid prefix length, so keepalived uses /32")->line, 7);
        assert_int_equal(find_note(c, "not in the same address family")->line, 8);
        assert_int_equal(find_note(c, "10.0.0.12 follows another")->line, 9);
        assert_int_equal(find_note(c, "no such vrrp_script is defined")->line, 12);
        assert_int_equal(find_note(c, "uses multicast")->line, 1);
        assert_int_equal(find_note(c, "unicast_peer me is not a valid IP address")->line, 15);
        assert_int_equal(find_note(c, "vrrp_instance a is a duplicate")->line, 18);
        assert_int_equal(find_note(c, "empty has no virtual_ipaddress")->line, 21);
        expect_refusal(MINIMAL " virtual_ipaddress {\n 10.0.0.9/24\n }\n}\n", 6, "RepeatedAddress");
        expect_refusal(MINIMAL " advert_int 41\n}\n", 5, "AdvertisementInterval");
}

/* Only the first definition of a script counts, and a name that is tracked twice once. */
static void weights_as_keepalived_adds_them(void **state) {
        CLEANUP(keepalived_conf_freep)
        struct keepalived_conf *c =
                parse("vrrp_script s { script x\n weight 20\n}\nvrrp_script s { script x\n weight 40\n}\n"
                      "vrrp_track_process p { process x\n weight 7\n}\n" MINIMAL
                      " track_script {\n s\n s\n }\n track_process {\n p\n }\n}\n");

        (void)state;
        assert_int_equal(c->instances[0].priority, 127);
}

/* Version 2 has none. */
static void ipv6_is_version_3(void **state) {
        CLEANUP(keepalived_conf_freep)
        struct keepalived_conf *c =
                parse("vrrp_instance a {\n interface eth0\n virtual_router_id 1\n advert_int 0.5\n"
                      " virtual_ipaddress {\n fd00::9/64\n }\n}\n"
                      "vrrp_sync_group g {\n group {\n a\n }\n}\n");

        (void)state;
        assert_int_equal(c->instances[0].version, 3);
        assert_int_equal(c->instances[0].interval_us, 500000);
        assert_null(find_note(c, "vrrp_sync_group")->refusal);
}

static void mistakes_have_their_place(void **state) {
        static const struct {
                const char *text, *part;
                unsigned line;
        } bad[] = {
                { "", "no vrrp_instance", 0 },
                { "vrrp_instance a {\n\n", "missing }", 1 },
                { "}\n", "without a matching {", 1 },
                { "{\n", "without a keyword", 1 },
                { "\n\nvrrp_instance {\n}\n", "requires a name", 3 },
                { "vrrp_instance a {\n virtual_router_id 256\n}", "1 to 255", 2 },
                { "vrrp_instance a {\n virtual_router_id 1\n}", "no virtual_ipaddress", 1 },
                { "vrrp_instance a {\n virtual_ipaddress { 10.0.0.1 }\n}", "no virtual_router_id", 1 },
                { "vrrp_instance a {\n virtual_router_id 1\n virtual_ipaddress {\n 10.0.0.300\n }\n}",
                  "not a valid IP address", 4 },
                { "x \"y\n", "quote", 1 },
                { "x\ny ${_RANDOM 1 2}\n", "only keepalived can expand", 2 },
                { "x\n~SEQ(N, 1, 3) y $N\n", "only keepalived can expand", 2 },
                { "$A=$B $B \n$B=$A $A \n\n$A\n", "too large", 4 },
                { "\xef\xbb\xbfvrrp_instance a {\n}\n", "byte order mark", 1 },
                { "include x\n", "include", 1 },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
                struct keepalived_conf *c = NULL;
                struct error e = { 0 };

                assert_true(keepalived_conf_parse(bad[i].text, strlen(bad[i].text), "k.conf", &c, &e) < 0);
                assert_null(c);
                if (!strstr(e.message, bad[i].part))
                        fail_msg("\"%s\" has no \"%s\"", e.message, bad[i].part);
                assert_string_equal(e.file, "k.conf");
                assert_int_equal(e.line, bad[i].line);
                assert_int_equal(e.status, EXIT_INPUT);
        }
}

static void write_text(const char *dir, const char *name, const char *text) {
        char path[PATH_MAX];
        FILE *f;

        snprintf(path, sizeof path, "%s/%s", dir, name);
        assert_non_null(f = fopen(path, "we"));
        assert_true(fputs(text, f) >= 0);
        assert_int_equal(fclose(f), 0);
}

/* keepalived 2.2.7 disables a script that it cannot execute, and does not add its weight. */
static void disabled_scripts_have_no_weight(void **state) {
        CLEANUP(keepalived_conf_freep) struct keepalived_conf *c = NULL;
        char path[PATH_MAX];

        write_text(*state, "k.conf",
                   "vrrp_script a { script /bin/true\n weight 1 }\n"
                   "vrrp_script b { script \"true x\"\n weight 2 }\n"
                   "vrrp_script c { script \"not-installed -0 x\"\n weight 4 }\n"
                   "vrrp_script d { script /etc/passwd\n weight 8 }\n" MINIMAL
                   " track_script { a\n b\n c\n d }\n}\n");
        assert_int_equal(keepalived_conf_load_local(tmp_path(*state, "k.conf", path), &c, NULL), 0);
        assert_int_equal(c->instances[0].priority, 103);
}

static void includes_are_followed(void **state) {
        struct keepalived_conf *c = NULL;
        struct error e = { 0 };
        const char *root = *state;
        char dir[PATH_MAX];

        assert_int_equal(mkdir(tmp_path(*state, "d", dir), 0700), 0);
        write_text(root, "main.conf", "include d/*.conf\ninclude d/none-*\n");
        write_text(root, "d/a.conf", MINIMAL "}\n");
        write_text(root, "d/b.conf", "\nbad {\n");
        assert_true(keepalived_conf_load(root, "/main.conf", &c, &e) < 0);
        assert_string_equal(e.file, "/d/b.conf");
        assert_int_equal(e.line, 2);
        write_text(root, "d/b.conf", "include b.conf\n");
        assert_true(keepalived_conf_load(root, "/main.conf", &c, &e) < 0);
        assert_non_null(strstr(e.message, "deep"));
        write_text(root, "d/b.conf", "\nodd 1\n");
        assert_int_equal(keepalived_conf_load(root, "/main.conf", &c, &e), 0);
        assert_int_equal(c->n_instances, 1);
        assert_string_equal(c->notes[0].file, "/d/b.conf");
        keepalived_conf_free(c);
}

/* Conditions for another id, parameters of one line and of several, in quotes, from an include; what is not
 * defined stays. The lines keep their numbers. */
static void parameters_and_conditions(void **state) {
        struct keepalived_conf *c = NULL;
        struct error e = { 0 };
        char path[PATH_MAX];

        assert_int_equal(file_mkdir_p(tmp_path(*state, "etc/default", path), 0700), 0);
        write_text(*state, "etc/default/keepalived", "# -i no\nDAEMON_ARGS=\"-D -i host1\"\n");
        write_text(*state, "parameters", "$NET=10.0.0\n$FROM=2\n");
        write_text(*state, "main.conf",
                   "include parameters\n$PART=\\\n  priority 1${FROM}0 \\\n  @host1 nopreempt\\\n  @host2 "
                   "version 3\n"
                   "vrrp_instance VI_${FROM} {\n @host1 interface eth1\n @^host1 interface eth2\n"
                   " virtual_router_id $FROM\n $PART\n notify \"/x $UNKNOWN ${NET}\"\n"
                   " virtual_ipaddress {\n  ${NET}.9/24\n }\n}\n");
        if (keepalived_conf_load(*state, "/main.conf", &c, &e) < 0)
                fail_msg("line %u: %s", e.line, e.message);
        assert_string_equal(c->instances[0].name, "VI_2");
        assert_string_equal(c->instances[0].interface, "eth1");
        assert_int_equal(c->instances[0].vrid, 2);
        assert_int_equal(c->instances[0].priority, 120);
        assert_true(c->instances[0].nopreempt);
        assert_int_equal(c->instances[0].version, 2);
        assert_string_equal(vrrp_ip_text(&c->instances[0].addresses[0].ip).v, "10.0.0.9");
        assert_int_equal(find_note(c, "ID, \"host1\"")->line, 7);
        assert_int_equal(find_note(c, "notify")->line, 11);
        keepalived_conf_free(c);
}

/* The table of notes fills with informational notes, or with one refusal that the operator may ignore. */
static void refusals_survive_a_full_table_of_notes(void **state) {
        static const char *const fillers[] = { " notify x\n", " vrf x\n" };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(fillers); i++) {
                CLEANUP(keepalived_conf_freep) struct keepalived_conf *c = NULL;
                char text[2048];
                int n = snprintf(text, sizeof text, MINIMAL);

                for (size_t k = 0; k < KEEPALIVED_NOTES; k++)
                        n += snprintf(text + n, sizeof text - (size_t)n, "%s", fillers[i]);
                snprintf(text + n, sizeof text - (size_t)n, " use_ipvlan\n virtual_routes { x\n }\n}\n");
                expect_refusal(text, 5 + KEEPALIVED_NOTES, "use_ipvlan");
                expect_refusal(text, 6 + KEEPALIVED_NOTES, "virtual_routes");
                c = parse(text);
                assert_int_equal(c->notes[0].line, 5);
                assert_int_equal(c->n_notes, KEEPALIVED_NOTES);
                assert_int_equal(c->n_notes_more, 2);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(defaults_are_keepalived_s),
                cmocka_unit_test(everything_that_is_taken),
                cmocka_unit_test(positive_weights_count),
                cmocka_unit_test(what_is_left_is_said),
                cmocka_unit_test(what_cannot_be_left_is_refused),
                cmocka_unit_test(refusals_survive_a_full_table_of_notes),
                cmocka_unit_test(strictness_and_default_interface),
                cmocka_unit_test(the_same_is_in_force_as_with_keepalived),
                cmocka_unit_test(authentication_that_keepalived_does_not_do),
                cmocka_unit_test(what_keepalived_passes_over),
                cmocka_unit_test(weights_as_keepalived_adds_them),
                cmocka_unit_test(ipv6_is_version_3),
                cmocka_unit_test(mistakes_have_their_place),
                tmp_test(disabled_scripts_have_no_weight),
                tmp_test(includes_are_followed),
                tmp_test(parameters_and_conditions),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
