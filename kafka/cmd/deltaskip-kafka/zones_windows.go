package main

import _ "time/tzdata" // Windows has no database of zones that Go can read
