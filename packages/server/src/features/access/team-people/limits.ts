/** Maximum direct members of one of a team's groups. A list of the team's people reads them all. */
export const peoplePerGroupMax = 1_000;
/** Maximum pending invitations of a team, so that a lead cannot reserve names without limit. */
export const invitationsPerTeamMax = 100;
