/** Maximum MFA methods per namespace. All of them are in the record that every login reads. */
export const mfaMethodsMax = 64;
/** Maximum login enforcements per namespace. Every login is matched against all of them. */
export const mfaEnforcementsMax = 256;
/** Maximum accessors, types, groups and entities in all enforcements of a namespace. Use a group for more entities. */
export const mfaTargetsMax = 10_000;
/** Maximum direct and inherited members that one write reads to find a member of an ancestor namespace. */
export const enforcedMembersCheckedMax = 1_000;
/** Maximum length of the name of a method or enforcement. */
export const mfaNameLengthMax = 128;
/** Maximum passcodes in one request. */
export const mfaPasscodesPerRequestMax = 64;
/** Default number of consecutive wrong codes that starts a lockout, as in Vault. */
export const defaultMfaAttemptsMax = 5;
/** Time allowed between the two phases of a login, as in Vault. */
export const pendingLoginTtlMs = 300_000;
/**
 * Maximum pending logins per entity. A further login replaces the oldest. Apply depends on this value, so changing it
 * needs a new fact version.
 */
export const pendingLoginsPerEntityMax = 16;
