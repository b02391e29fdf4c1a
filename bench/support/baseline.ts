/** Version 0.13.0. Limits that demand a gain over it must not follow the last release, which has that gain itself. */
export const VERSION_0_13 = "dfb867d0";
