/** Matches a calendar month, such as `2027-01`. */
export const monthPattern = /^[2-9]\d{3}-(?:0[1-9]|1[0-2])$/
