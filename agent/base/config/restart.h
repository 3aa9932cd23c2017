/* The fields that the agent reads only when it starts, according to the tables of fields. Pure. */
#ifndef AGENT_CONFIG_RESTART_H
#define AGENT_CONFIG_RESTART_H

/* Checks whether the agent must restart after a change of one value, such as "timeSync.maxOffset", in a
 * document that config_render() writes. */
bool config_field_restarts_agent(const char *kind, const char *path);

#endif
