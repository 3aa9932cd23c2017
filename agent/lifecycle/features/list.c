#include "agent/lifecycle/features/list.h"

const struct feature *const feature_list[] = {
        &pool_feature,        &profile_feature, &workers_feature,    &encryption_feature, &rotation_feature,
        &api_service_feature, &content_feature, &image_tags_feature, &reserve_feature,    NULL
};
