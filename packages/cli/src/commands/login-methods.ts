import { type NodeResponse, readFileOrStdin } from '../api.ts';
import { createLocalError } from '../failure.ts';
import { loginWithAws } from './login-aws.ts';
import { type LoginInput, sendLoginRequest, getLoginField } from './login-input.ts';
import { loginWithOidc } from './login-oidc.ts';

type LoginHandler = (input: LoginInput) => Promise<NodeResponse>;

/** Login handlers, keyed by the value of the `-method` option. */
export const loginMethods: { readonly [method: string]: LoginHandler } = {
  userpass: loginByPassword,
  ldap: loginByPassword,
  approle: async (input) => {
    const roleId = getLoginField(input, 'role_id') ?? throwMissing('role_id');
    const secretId = getLoginField(input, 'secret_id') ?? (await promptSecret(input, 'Secret ID'));
    return await sendLoginRequest(input, 'login', { role_id: roleId, secret_id: secretId });
  },
  kubernetes: async (input) => {
    const jwt = getLoginField(input, 'jwt') ?? (await readPodToken(input));
    return await sendLoginRequest(input, 'login', {
      role: getLoginField(input, 'role') ?? throwMissing('role'),
      jwt: jwt.trim(),
    });
  },
  jwt: async (input) => {
    const jwt = getLoginField(input, 'jwt') ?? (await promptSecret(input, 'Token'));
    return await sendLoginRequest(input, 'login', { role: getLoginField(input, 'role') ?? '', jwt: jwt.trim() });
  },
  oidc: loginWithOidc,
  cert: async (input) => await sendLoginRequest(input, 'login', { name: getLoginField(input, 'name') ?? '' }),
  aws: loginWithAws,
};

async function loginByPassword(input: LoginInput): Promise<NodeResponse> {
  const username = getLoginField(input, 'username') ?? throwMissing('username');
  const password = getLoginField(input, 'password') ?? (await promptSecret(input, 'Password'));
  return await sendLoginRequest(input, `login/${username}`, { password });
}

/** Reads the pod's service account token from the same location that the server uses. */
async function readPodToken({ session }: LoginInput): Promise<string> {
  const { environment, readStdin } = session.terminal;
  const folder = environment['LOCKSTEP_POD_FILES'] ?? '/var/run/secrets/kubernetes.io/serviceaccount';
  return await readFileOrStdin(`${folder}/token`, readStdin);
}

function throwMissing(name: string): never {
  throw createLocalError(`${name} is missing`, `Give it as ${name}=…`);
}

/** Reads a secret from a hidden prompt or stdin, to keep it out of the shell history. */
async function promptSecret({ session }: LoginInput, label: string): Promise<string> {
  const { terminal } = session;
  const typed =
    terminal.promptHidden === undefined
      ? await terminal.readStdin()
      : await terminal.promptHidden(`${label} (will be hidden): `);
  return typed.replace(/\r?\n$/, '');
}
