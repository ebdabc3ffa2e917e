import { expect, it } from 'vitest';
import { isReservedVariable } from './reserved-variables.ts';

const split = (names: string): readonly string[] => names.split(/\s+/);

it('reserves the variables that make a program load code, write files or trust another server', () => {
  const names = split(`NODE_COMPILE_CACHE NODE_V8_COVERAGE NODE_REDIRECT_WARNINGS NODE_REPL_EXTERNAL_MODULE NODE_OPTIONS
    LD_PRELOAD LD_ORIGIN_PATH LOCPATH TMPDIR BASH_ENV OPENSSL_CONF_INCLUDE SSLKEYLOGFILE PYTHONPYCACHEPREFIX PYTHONBREAKPOINT
    Npm_Config_Script_Shell npm_config_registry PIP_INDEX_URL GEM_HOME JAVA_OPTS GIT_EXTERNAL_DIFF GIT_CONFIG_KEY_0
    XDG_CACHE_HOME https_proxy REQUESTS_CA_BUNDLE AWS_ENDPOINT_URL_STS VAULT_TLS_SERVER_NAME VAULT_HTTP_PROXY`);
  expect(names.filter((name) => !isReservedVariable(name))).toEqual([]);
});

it('allows credentials and ordinary settings, also in a reserved family', () => {
  const names = split(`NODE_ENV NODE_AUTH_TOKEN NODE_NAME LD_SDK_KEY GIT_PASSWORD GITHUB_TOKEN GOOGLE_API_KEY PGPASSWORD
    AWS_SECRET_ACCESS_KEY VAULT_TOKEN DATABASE_URL DB_PATH APP_NODE_OPTIONS path`);
  expect(names.filter(isReservedVariable)).toEqual([]);
});
