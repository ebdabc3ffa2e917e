// Replaces STS at one endpoint. A session's token is its name, and no signature is checked.
import type { SourcePatch } from '../../support/patch-sources.ts';

export const stsEndpoint = 'https://127.0.0.1:2';
export const roleArn = 'arn:aws:iam::123456789012:role/a';

const credentials =
  "{ AccessKeyId: 'ASIAEXAMPLEEXAMPLE00', SecretAccessKey: 'a', SessionToken: input.RoleSessionName }";
const sessionArn = "'arn:aws:sts::123456789012:assumed-role/a/' + headers['x-amz-security-token']";

export const stsPatches: readonly SourcePatch[] = [
  {
    module: '/aws-api/src/sdk.ts',
    from: "const sdk = await loadOptionalPackage('@aws-sdk/client-sts'",
    to: `if (settings.endpoint === '${stsEndpoint}') return { assumeRole: async (input) => ({ Credentials: ${credentials} }) }; $&`,
  },
  {
    module: '/aws/caller-identity.ts',
    from: 'const response = await call.fetch(',
    to: `if (url === '${stsEndpoint}/') return { ...parsePrincipalArn(${sessionArn}), uniqueId: 'A' }; $&`,
  },
];

/** Returns the fields of a login with a session of {@link roleArn}. */
export function signLogin(sessionToken: string): object {
  return {
    iam_http_request_method: 'POST',
    iam_request_url: btoa(stsEndpoint),
    iam_request_body: btoa('Action=GetCallerIdentity'),
    iam_request_headers: {
      authorization: 'AWS4-HMAC-SHA256 Credential=a, SignedHeaders=host, Signature=0',
      'x-amz-security-token': sessionToken,
    },
  };
}
