// SPDX-License-Identifier: Apache-2.0

#pragma once

/// Returns the text of a file of the dashboard, or null if there is no file with that name.
const char *_Nullable kvweb_asset(const char *_Nonnull name);
