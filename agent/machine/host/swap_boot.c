/* The search for services and scripts that enable swap at boot. They are reported and not disabled, because
 * they may have other tasks too. */
#include "agent/machine/host/parts.h"
#include "agent/machine/host/software.h"

#define SWAPON   "(^|[^[:alnum:]_])swapon[[:space:]]"
#define EFFECT   "enables swap at each boot, and the kubelet then fails to start"
#define OR_ALLOW ", or set failSwapOn: false in a KubeletConfiguration"

static bool unit_enables_swap(const char *root, const char *unit) {
        static const char *const known[] = { "zramswap.service",     "zram-config.service",
                                             "zram-swap.service",    "armbian-zram-config.service",
                                             "nvzramconfig.service", "dphys-swapfile.service",
                                             "swapspace.service",    "systemd-swap.service" };
        struct software_service s;

        for (size_t i = 0; i < ARRAY_SIZE(known); i++)
                if (!strcmp(unit, known[i]))
                        return true;
        software_service_load(root, unit, &s);
        return root_grep(root, s.unit_file, "^\\[Swap]|^ExecStart.*" SWAPON) ||
               root_grep(root, s.program_file, "^ExecStart.*" SWAPON) || root_grep(root, s.program, SWAPON);
}

static unsigned warn_of_units(const char *root) {
        CLEANUP(globfree) glob_t g = { 0 };
        unsigned n = 0;

        root_glob(root, "/etc/systemd/system/*.{wants,requires}/*.{service,swap}", &g);
        for (size_t i = 0; i < g.gl_pathc; i++) {
                const char *unit = basename(g.gl_pathv[i]);

                if (!unit_enables_swap(root, unit) || !software_service_enabled(root, unit))
                        continue;
                host_warn("%s " EFFECT ". Run `systemctl disable %s`" OR_ALLOW, unit, unit);
                n++;
        }
        return n;
}

static unsigned warn_of_files(const char *root, const char *pattern, const char *expression) {
        CLEANUP(globfree) glob_t g = { 0 };
        unsigned n = 0;

        root_glob(root, pattern, &g);
        for (size_t i = 0; i < g.gl_pathc; i++) {
                unsigned line = root_grep(root, g.gl_pathv[i], expression);

                if (line)
                        host_warn("%s:%u " EFFECT ". Remove that line" OR_ALLOW, g.gl_pathv[i], line);
                n += line > 0;
        }
        return n;
}

bool host_swap_warn_of_boot(const char *root) {
        unsigned n = warn_of_units(root);

        n += warn_of_files(
                root,
                "/{etc/{rc.local,crontab,cron.d/*,udev/rules.d/*.rules},var/spool/cron/{,crontabs/}root}",
                SWAPON);
        n += warn_of_files(root, "/etc/waagent.conf", "^ResourceDisk.EnableSwap *= *y");
        return n > 0;
}
