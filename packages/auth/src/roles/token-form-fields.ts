/** The token settings that the console shows first in the form of a role or user. */
export const tokenFormFields: readonly string[] = ['token_policies', 'token_ttl'];
