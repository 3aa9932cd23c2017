/* The test for a unit that someone has stopped. Nothing that triarch does by itself may start such a unit.
 *
 * Each call blocks, and uses a connection of its own. The answer is false if the unit does not exist, or if
 * systemd does not respond, in which case it starts nothing either. */
#ifndef AGENT_CLIENTS_UNIT_STOPPED_H
#define AGENT_CLIENTS_UNIT_STOPPED_H

/* Tells whether the unit is inactive or stopping, and no job will start it. A unit that has crashed is not
 * stopped, so a rollback can restart it. */
bool unit_is_stopped(const char *unit);
/* Also counts a failed unit. That is the state after a `systemctl stop` that had to kill the program. */
bool unit_is_stopped_or_failed(const char *unit);

#endif
