/* The faults that roles_plants.py plants in the simulations' copy of the product. */
#ifndef TESTS_SIM_ROLES_PLANTS_H
#define TESTS_SIM_ROLES_PLANTS_H

struct roles_fault {
        const char *story; /* of roles_sim, which must find it; NULL ends the table */
        const char *text;
};
extern const struct roles_fault roles_faults[];
extern int roles_plant; /* the fault that is switched on, from 1; 0: none */

#endif
