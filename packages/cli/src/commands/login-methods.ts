import { type Answer, readSource } from '../api.ts';
import { localFailure } from '../failure.ts';
import { type LoginInput, post, textIn } from './login-input.ts';
import { loginByBrowser } from './login-oidc.ts';

type LogIn = (input: LoginInput) => Promise<Answer>;

/** Login handlers by `-method` name, including methods for which Vault's CLI requires `vault write`. */
export const loginMethods: { readonly [method: string]: LogIn } = {
  userpass: loginByPassword,
  ldap: loginByPassword,
  approle: async (input) => {
    const roleId = textIn(input, 'role_id') ?? missing('role_id');
    const secretId = textIn(input, 'secret_id') ?? (await ask(input, 'Secret ID'));
    return await post(input, 'login', { role_id: roleId, secret_id: secretId });
  },
  kubernetes: async (input) => {
    const jwt = textIn(input, 'jwt') ?? (await readPodToken(input));
    return await post(input, 'login', { role: textIn(input, 'role') ?? missing('role'), jwt: jwt.trim() });
  },
  jwt: async (input) => {
    const jwt = textIn(input, 'jwt') ?? (await ask(input, 'Token'));
    return await post(input, 'login', { role: textIn(input, 'role') ?? '', jwt: jwt.trim() });
  },
  oidc: loginByBrowser,
  cert: async (input) => await post(input, 'login', { name: textIn(input, 'name') ?? '' }),
};

async function loginByPassword(input: LoginInput): Promise<Answer> {
  const username = textIn(input, 'username') ?? missing('username');
  const password = textIn(input, 'password') ?? (await ask(input, 'Password'));
  return await post(input, `login/${username}`, { password });
}

/** Reads the pod's service account token from the same location that the server uses. */
async function readPodToken({ session }: LoginInput): Promise<string> {
  const { environment, readStdin } = session.terminal;
  const folder = environment['LOCKSTEP_POD_FILES'] ?? '/var/run/secrets/kubernetes.io/serviceaccount';
  return await readSource(`${folder}/token`, readStdin);
}

function missing(name: string): never {
  throw localFailure(`${name} is missing`, `Give it as ${name}=…`);
}

/** Reads a secret from a hidden prompt or stdin, to keep it out of the shell history. */
async function ask({ session }: LoginInput, what: string): Promise<string> {
  const { terminal } = session;
  const typed =
    terminal.askHidden === undefined
      ? await terminal.readStdin()
      : await terminal.askHidden(`${what} (will be hidden): `);
  return typed.replace(/\r?\n$/, '');
}
