/* The features of the rollout engine. Each is defined in the file feature.c of its folder. */
#ifndef AGENT_FEATURES_LIST_H
#define AGENT_FEATURES_LIST_H

#include "agent/lifecycle/rollout/core/feature.h"

extern const struct feature pool_feature, profile_feature, workers_feature, encryption_feature,
        rotation_feature, api_service_feature, content_feature, image_tags_feature, reserve_feature;

#endif
