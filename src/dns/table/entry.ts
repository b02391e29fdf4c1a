/**
 * Format of a name's answers in shared memory. An entry never changes after it was written.
 *
 * ```
 * 0   int32   hash of the name            } in the machine's byte order,
 * 4   int32   bytes of the entry, padded  } written by the table
 * 8   uint8   bytes of the name
 * 9   uint8   flags; 1: all records come from unreachable clusters
 * 10  uint8   number of sets
 * 12  the name in wire format and lower case, then a header of 16 bytes for each set, in network byte order:
 *     0   uint16  type
 *     2   uint8   number of tiers
 *     3   uint8   number of additional records
 *     4   uint16  number of answer records
 *     6   uint16  bytes of the answer records
 *     8   uint16  bytes of the additional records
 *     10  uint16  bytes of each answer record, or 0 if their lengths differ
 *     12  uint32  offset of the set's data from the start of the entry. The data consists of:
 *         tiers × (uint16 records, uint16 bytes), the most preferred first
 *         only if lengths differ: records × uint16, the offset of each record from the first
 *         the answer records and the additional records, exactly as a reply contains them
 * ```
 */
export const ENTRY_KEY_LENGTH = 8;
export const ENTRY_FLAGS = 9;
export const ENTRY_SET_COUNT = 10;
export const ENTRY_KEY = 12;
export const FLAG_STALE = 1;

export const SET_BYTES = 16;
export const SET_TIERS = 2;
export const SET_ADDITIONAL_COUNT = 3;
export const SET_ANSWER_COUNT = 4;
export const SET_ANSWER_BYTES = 6;
export const SET_ADDITIONAL_BYTES = 8;
export const SET_RECORD_BYTES = 10;
export const SET_DATA = 12;
export const TIER_BYTES = 4;
