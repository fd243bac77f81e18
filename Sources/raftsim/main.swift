// SPDX-License-Identifier: Apache-2.0

import KVSimulation

RaftSim.main()
