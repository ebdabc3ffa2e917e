import {
  CreateAccessKeyCommand,
  CreateRoleCommand,
  CreateUserCommand,
  IAMClient,
  PutRolePolicyCommand,
  PutUserPolicyCommand,
} from '@aws-sdk/client-iam';
import { AssumeRoleCommand, STSClient } from '@aws-sdk/client-sts';
import { startMoto } from '@lockstep/seal/aws-kms/moto.fixture';

export interface AwsCredentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

/** Two AWS accounts in a moto server that checks signatures and permissions. */
export interface AwsAccounts {
  readonly endpoint: string;
  /** Body for `config/client`, with the key of a user that may read IAM and assume roles. */
  readonly clientConfig: { readonly [field: string]: string };
  /** The user `/people/ann` in the home account. */
  readonly ann: AwsCredentials;
  /** Sessions of the roles `/shop/web`, which exist in both accounts. */
  readonly homeWeb: AwsCredentials;
  readonly otherWeb: AwsCredentials;
  readonly close: () => Promise<void>;
}

export const homeAccount = 'arn:aws:iam::123456789012';
export const otherAccountId = '111122223333';
/** Has the role `lockstep`, which may read IAM. */
export const otherAccount: string = `arn:aws:iam::${otherAccountId}`;

const allowAll = JSON.stringify({
  Version: '2012-10-17',
  Statement: [{ Effect: 'Allow', Action: '*', Resource: '*' }],
});

export async function startAwsAccounts(motoCommand: string, sessionName = 'i-1'): Promise<AwsAccounts> {
  const { endpoint, close } = await startMoto(motoCommand);
  const madeUp = { accessKeyId: 'made-up', secretAccessKey: 'made-up' };
  const settings = { endpoint, region: 'us-east-1', credentials: madeUp };
  const home = new IAMClient(settings);
  const createUser = async (UserName: string, Path: string): Promise<AwsCredentials> => {
    await home.send(new CreateUserCommand({ UserName, Path }));
    const { AccessKey: key } = await home.send(new CreateAccessKeyCommand({ UserName }));
    return { accessKeyId: String(key?.AccessKeyId), secretAccessKey: String(key?.SecretAccessKey) };
  };
  const assume = async (RoleArn: string): Promise<AwsCredentials> => {
    const { Credentials: key } = await new STSClient(settings).send(
      new AssumeRoleCommand({ RoleArn, RoleSessionName: sessionName }),
    );
    return {
      accessKeyId: String(key?.AccessKeyId),
      secretAccessKey: String(key?.SecretAccessKey),
      sessionToken: String(key?.SessionToken),
    };
  };
  const server = await createUser('lockstep', '/');
  const ann = await createUser('ann', '/people/');
  await home.send(new PutUserPolicyCommand({ UserName: 'lockstep', PolicyName: 'all', PolicyDocument: allowAll }));
  const other = new IAMClient({ ...settings, credentials: await assume(`${otherAccount}:role/setup`) });
  const role = { AssumeRolePolicyDocument: '{}' };
  for (const iam of [home, other]) await iam.send(new CreateRoleCommand({ ...role, RoleName: 'web', Path: '/shop/' }));
  await other.send(new CreateRoleCommand({ ...role, RoleName: 'lockstep' }));
  await other.send(new PutRolePolicyCommand({ RoleName: 'lockstep', PolicyName: 'all', PolicyDocument: allowAll }));
  const homeWeb = await assume(`${homeAccount}:role/shop/web`);
  const otherWeb = await assume(`${otherAccount}:role/shop/web`);
  // Sets INITIAL_NO_AUTH_ACTION_COUNT to 0, so that moto authenticates every later request.
  await fetch(`${endpoint}/moto-api/reset-auth`, { method: 'POST', body: '0' });
  const clientConfig = {
    sts_endpoint: endpoint,
    sts_region: 'us-east-1',
    iam_endpoint: endpoint,
    access_key: server.accessKeyId,
    secret_key: server.secretAccessKey,
  };
  return { endpoint, clientConfig, ann, homeWeb, otherWeb, close };
}
