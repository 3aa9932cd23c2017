/* The nodes' findings (agent/base/common/node_findings.h) in the metrics, on the status page and as text.
 * Pure. `all` may be NULL. */
#ifndef AGENT_STATUS_REPORT_FINDINGS_H
#define AGENT_STATUS_REPORT_FINDINGS_H

#include "agent/base/common/node_findings.h"

void report_findings_metrics(FILE *f, const struct node_findings *all);
void report_findings_html(FILE *f, const struct node_findings *all);
void report_findings_text(FILE *f, const struct node_findings *all);

#endif
