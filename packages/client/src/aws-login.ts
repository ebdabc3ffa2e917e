/** The part of an `STSClient` from `@aws-sdk/client-sts` that signs requests. */
export interface AwsSigningClient {
  readonly config: {
    signer(): Promise<{
      sign(request: AwsRequest, options: { signingRegion: string }): Promise<{ headers: { [name: string]: string } }>;
    }>;
  };
}

/** An HTTP request in the form that the AWS SDK signs. */
export interface AwsRequest {
  method: string;
  protocol: string;
  hostname: string;
  path: string;
  headers: { [name: string]: string };
  body?: unknown;
}

export interface AwsLoginOptions {
  /** Role name. Defaults to the name of the IAM user or role. */
  readonly role?: string | undefined;
  /** The mount's `iam_server_id_header_value`. */
  readonly serverId?: string | undefined;
  /** Region of the mount's STS endpoint. Defaults to the global endpoint, whatever the region of the STS client. */
  readonly region?: string | undefined;
}

/** The fields of an AWS login, for `request` or the typed method `login.awsLogin`. */
export type AwsLoginFields = {
  readonly role: string;
  readonly iam_http_request_method: string;
  readonly iam_request_url: string;
  readonly iam_request_body: string;
  readonly iam_request_headers: string;
};

/**
 * Signs an sts:GetCallerIdentity request with the credentials of an STS client, without sending it.
 *
 * @returns The fields of a login at `auth/aws/login`. They are a credential for 15 minutes, so do not log them.
 * @throws The error of the AWS SDK if it finds no credentials.
 * @example
 * const sts = new STSClient({ region: 'us-east-1' });
 * const login = { path: 'auth/aws/login', data: () => signAwsLogin(sts, { role: 'web' }) };
 */
export async function signAwsLogin(sts: AwsSigningClient, options: AwsLoginOptions = {}): Promise<AwsLoginFields> {
  const { role = '', serverId = '', region } = options;
  const hostname = region === undefined ? 'sts.amazonaws.com' : `sts.${region}.amazonaws.${getDomainSuffix(region)}`;
  const body = 'Action=GetCallerIdentity&Version=2011-06-15';
  const unsigned = {
    host: hostname,
    'content-type': 'application/x-www-form-urlencoded; charset=utf-8',
    ...(serverId === '' ? {} : { 'x-vault-aws-iam-server-id': serverId }),
  };
  const signer = await sts.config.signer();
  const { headers } = await signer.sign(
    { method: 'POST', protocol: 'https:', hostname, path: '/', headers: unsigned, body },
    { signingRegion: region ?? 'us-east-1' },
  );
  return {
    role,
    iam_http_request_method: 'POST',
    iam_request_url: btoa(`https://${hostname}/`),
    iam_request_body: btoa(body),
    iam_request_headers: Buffer.from(JSON.stringify(headers)).toString('base64'),
  };
}

function getDomainSuffix(region: string): string {
  if (region.startsWith('cn-')) return 'com.cn';
  return region.startsWith('eusc-') ? 'eu' : 'com';
}
