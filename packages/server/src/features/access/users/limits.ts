/** Maximum invitations in a list, which checks the author of each. */
export const invitationsPerPageMax = 1_000;
/** Default lifetime of an invitation, which lets a colleague accept it on the next day. */
export const invitationTtlSecondsDefault = 86_400;
