/** Maximum invitations in a list, which checks the author of each. */
export const invitationsPerPageMax = 1_000;
