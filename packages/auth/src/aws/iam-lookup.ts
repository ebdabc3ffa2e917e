// Looks up users and roles with the AWS SDK. No client or credential is cached, so a lookup in one account can never use
// those of another (CVE-2025-11621).
import type { IAMClient, IAMClientConfig } from '@aws-sdk/client-iam';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { requireNodeEnvironment } from '@lockstep/contract/node-environment';
import { loadOptionalPackage } from '@lockstep/contract/optional-package';
import { findAccountRole } from './account-roles.ts';
import { formatAccountPrefix, type IamPrincipal } from './arn.ts';
import { getClientConfig } from './client-config.ts';
import type { AwsAccountRole, AwsClientConfig } from './facts.generated.ts';
import { apiResponseBytesMax, awsRequestTimeoutMs, defaultAttemptsMax } from './limits.ts';

/** A user or role as IAM describes it. */
export interface IamRecord {
  /** The ARN, including the path. */
  readonly fullArn: string;
  readonly uniqueId: string;
}

/**
 * Reads a user or role from IAM, through the account's `config/sts` role if it has one.
 *
 * @throws {LockstepError} `invalid-input` if the principal does not exist or the mount cannot read its account, and
 * `unavailable` if AWS fails.
 */
export async function lookUpPrincipal(call: Call, principal: IamPrincipal): Promise<IamRecord> {
  const { accountId, name } = principal;
  const accountRole = findAccountRole(call.state, accountId);
  const hint =
    accountRole === undefined ? `; for another account than its own, the mount needs config/sts/${accountId}` : '';
  const { fullArn, uniqueId } = await fetchRecord(call, principal, accountRole).catch((error: unknown) => {
    throw translateSdkError(error, hint);
  });
  // IAM looks up the name in the account of the credentials, which can have a principal of the same name.
  if (fullArn?.startsWith(formatAccountPrefix(principal)) !== true || uniqueId === undefined)
    throw new LockstepError('invalid-input', `IAM did not return "${name}" of account ${accountId}${hint}`);
  return { fullArn, uniqueId };
}

async function fetchRecord(
  call: Call,
  { partition, type, name }: IamPrincipal,
  accountRole: AwsAccountRole | undefined,
): Promise<{ readonly [Key in keyof IamRecord]: string | undefined }> {
  const config = getClientConfig(call.state);
  const settings = buildSdkSettings(call, config, partition);
  const sdk = await loadOptionalPackage('@aws-sdk/client-iam', () => import('@aws-sdk/client-iam'));
  const client: IAMClient = new sdk.IAMClient({
    ...settings,
    ...(config.iamEndpoint === '' ? {} : { endpoint: config.iamEndpoint }),
    ...(accountRole === undefined ? {} : { credentials: await assumeRole(settings, config, accountRole) }),
  });
  if (type === 'user') {
    const { User: user } = await client.send(new sdk.GetUserCommand({ UserName: name }));
    return { fullArn: user?.Arn, uniqueId: user?.UserId };
  }
  const { Role: role } = await client.send(new sdk.GetRoleCommand({ RoleName: name }));
  return { fullArn: role?.Arn, uniqueId: role?.RoleId };
}

type SdkSettings = Pick<
  IAMClientConfig,
  'credentials' | 'defaultsMode' | 'ignoreConfiguredEndpointUrls' | 'maxAttempts' | 'region' | 'requestHandler'
>;

async function assumeRole(
  settings: SdkSettings,
  { stsEndpoint, stsRegion }: AwsClientConfig,
  { roleArn, externalId }: AwsAccountRole,
): Promise<NonNullable<SdkSettings['credentials']>> {
  const sdk = await loadOptionalPackage('@aws-sdk/client-sts', () => import('@aws-sdk/client-sts'));
  const client = new sdk.STSClient({
    ...settings,
    ...(stsEndpoint === '' ? {} : { endpoint: stsEndpoint }),
    ...(stsRegion === '' ? {} : { region: stsRegion }),
  });
  const { Credentials: issued } = await client.send(
    new sdk.AssumeRoleCommand({
      RoleArn: roleArn,
      RoleSessionName: 'lockstep',
      DurationSeconds: 900,
      ...(externalId === '' ? {} : { ExternalId: externalId }),
    }),
  );
  const { AccessKeyId: accessKeyId, SecretAccessKey: secretAccessKey, SessionToken: sessionToken } = issued ?? {};
  if (accessKeyId === undefined || secretAccessKey === undefined || sessionToken === undefined)
    throw new LockstepError('unavailable', 'STS did not return a valid AssumeRole response; check sts_endpoint');
  return { accessKeyId, secretAccessKey, sessionToken };
}

/** A region in each partition. IAM has one endpoint for the whole partition. */
const regionsByPartition: ReadonlyMap<string, string> = new Map([
  ['aws', 'us-east-1'],
  ['aws-cn', 'cn-north-1'],
  ['aws-us-gov', 'us-gov-west-1'],
]);

function buildSdkSettings(call: Call, config: AwsClientConfig, partition: string): SdkSettings {
  const credentials = { accessKeyId: config.accessKey, secretAccessKey: config.secretKey.revealText() };
  const usesNodeCredentials = credentials.accessKeyId === '' && credentials.secretAccessKey === '';
  if (usesNodeCredentials) requireNodeEnvironment(call, 'set access_key and secret_key in config/client');
  if (!usesNodeCredentials && Object.values(credentials).includes(''))
    throw new LockstepError(
      'failed-precondition',
      'config/client must have both access_key and secret_key, or neither',
    );
  return {
    region: regionsByPartition.get(partition) ?? (config.stsRegion || 'us-east-1'),
    maxAttempts: config.attemptsMax || defaultAttemptsMax,
    // Prevent the node's environment from selecting an endpoint or a query of the instance metadata.
    defaultsMode: 'standard',
    ignoreConfiguredEndpointUrls: true,
    requestHandler: { handle: (request: SdkRequest) => sendSdkRequest(call, request) },
    ...(usesNodeCredentials ? {} : { credentials }),
  };
}

interface SdkRequest {
  readonly protocol: string;
  readonly hostname: string;
  readonly port?: number;
  readonly path: string;
  readonly headers: { readonly [name: string]: string };
  readonly body?: string | Uint8Array;
}

/** Sends a request of the SDK through the node's HTTP client, which enforces deadlines and outbound address rules. */
async function sendSdkRequest(call: Call, request: SdkRequest): Promise<{ readonly response: object }> {
  const { protocol, hostname, port, path, headers, body = '' } = request;
  const response = await call.fetch(`${protocol}//${hostname}${port === undefined ? '' : `:${port}`}${path}`, {
    method: 'POST',
    headers: { accept: 'text/xml', ...headers },
    body,
    timeoutMs: awsRequestTimeoutMs,
    responseBytesMax: apiResponseBytesMax,
  });
  const bytes = new Uint8Array(await response.arrayBuffer());
  return { response: { statusCode: response.status, headers: Object.fromEntries(response.headers), body: bytes } };
}

/** Reports only the error's name, because its message can quote the signed request. */
function translateSdkError(error: unknown, hint: string): LockstepError {
  if (error instanceof LockstepError) return error;
  const name = error instanceof Error && /^\w{1,64}$/.test(error.name) ? error.name : 'Error';
  if (name === 'CredentialsProviderError')
    return new LockstepError(
      'failed-precondition',
      'the node has no AWS credentials; set access_key and secret_key in config/client',
    );
  const isRejected = error instanceof Error && '$fault' in error && error.$fault === 'client' && !/Throttl/.test(name);
  if (isRejected) return new LockstepError('invalid-input', `AWS rejected the lookup with ${name}${hint}`);
  return new LockstepError('unavailable', `the lookup in AWS failed with ${name}`);
}
