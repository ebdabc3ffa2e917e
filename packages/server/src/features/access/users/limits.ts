/** Default lifetime of an invitation, which lets a colleague accept it on the next day. */
export const invitationTtlSecondsDefault = 86_400;
/** Maximum lifetime of an invitation, because copies of it remain in chats and mailboxes. */
export const invitationTtlSecondsMax = 604_800;
/** Maximum groups, and maximum policies, in an invitation. Each needs a check of the author's policies. */
export const invitationGrantsMax = 32;
/** Maximum invitations in a list, which checks the author of each. */
export const invitationsPerPageMax = 1_000;
/** Lifetime of an invited user's tokens, including renewals: one working day. */
export const userTokenTtl = '8h';
/** The fact version that added `UserInvitation.userVersion`. */
export const resetFactVersion = 14;
