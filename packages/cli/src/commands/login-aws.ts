import { signAwsLogin } from '@lockstep/client/aws-login';
import type { NodeResponse } from '../api.ts';
import { createLocalError } from '../failure.ts';
import { getLoginField, type LoginInput, sendLoginRequest } from './login-input.ts';

/** Logs in with the given AWS credentials, or else those that the AWS SDK finds. The fields are those of Vault's CLI. */
export async function loginWithAws(input: LoginInput): Promise<NodeResponse> {
  const { STSClient } = await import('@aws-sdk/client-sts').catch(() => {
    throw createLocalError('cannot load @aws-sdk/client-sts', 'Install Lockstep with its optional packages.');
  });
  const given = getLoginField(input, 'region') || undefined;
  const region = given === 'auto' ? await new STSClient().config.region().catch(() => undefined) : given;
  const sts = new STSClient({ region: region ?? 'us-east-1', ...readCredentials(input) });
  const options = { role: getLoginField(input, 'role'), serverId: getLoginField(input, 'header_value'), region };
  const fields = await signAwsLogin(sts, options).catch((error: unknown) => {
    throw createLocalError(
      `cannot sign the login: ${error instanceof Error ? error.message : 'no AWS credentials'}`,
      'Set AWS_PROFILE, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.',
    );
  });
  return await sendLoginRequest({ ...input, mount: getLoginField(input, 'mount') ?? input.mount }, 'login', fields);
}

function readCredentials(input: LoginInput): {
  readonly credentials?: { accessKeyId: string; secretAccessKey: string; sessionToken?: string };
} {
  const [accessKeyId, secretAccessKey, sessionToken] = ['access_key_id', 'secret_access_key', 'security_token'].map(
    (name) => getLoginField(input, `aws_${name}`)?.trim(),
  );
  if ((accessKeyId ?? secretAccessKey ?? sessionToken) === undefined) return {};
  if (accessKeyId === undefined || secretAccessKey === undefined)
    throw createLocalError('give both aws_access_key_id and aws_secret_access_key, or neither');
  return { credentials: { accessKeyId, secretAccessKey, ...(sessionToken === undefined ? {} : { sessionToken }) } };
}
