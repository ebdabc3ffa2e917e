const matchWhole = (...alternatives: readonly string[]): RegExp => new RegExp(`^(${alternatives.join('|')})$`);

const reservedNames = matchWhole(
  'PATH|HOME|SHELL|ENV|IFS|CDPATH|FPATH|PS[0-4]|PROMPT_COMMAND|MAILPATH|SHELLOPTS|BASHOPTS|ZDOTDIR|HISTFILE|INPUTRC|TMPDIR',
  // Bash evaluates the value of an integer variable, so `OPTIND='a[$(command)]'` runs a command despite the quotes.
  'OPTIND|S?RANDOM|SECONDS|HISTCMD|MAILCHECK|BASHPID',
  '(PSQL_|MAN)?(PAGER|EDITOR)|VISUAL|BROWSER|LESS(OPEN|CLOSE)|(SSH|SUDO)_ASKPASS|PSQLRC|WGETRC|TAR_OPTIONS|MAKE(FLAGS|FILES)',
  'GCONV_PATH|GETCONF_DIR|LOCPATH|NLSPATH|HOSTALIASES|LOCALDOMAIN|RES_OPTIONS|RESOLV_HOST_CONF|MALLOC_TRACE|KRB5_CONFIG',
  'PHPRC|PHP_INI_SCAN_DIR|CLASSPATH|(MAVEN|GRADLE|CATALINA)_OPTS|BUNDLE_(GEMFILE|PATH)|GO(FLAGS|PROXY|ROOT|TOOLCHAIN|ENV)',
  'SSL_CERT_(FILE|DIR)|SSLKEYLOGFILE|(AWS|CURL|REQUESTS)_CA_BUNDLE|CURL_HOME|(HTTPS?|ALL)_PROXY|(https?|all)_proxy',
  'KUBECONFIG|DOCKER_(HOST|CONFIG)|AWS_(CONFIG_FILE|SHARED_CREDENTIALS_FILE|ENDPOINT_URL\\w*)',
  '(LOCKSTEP|VAULT|BAO)_(\\w*ADDRS?|\\w*PROXY\\w*|CA(CERT\\w*|PATH)|CONTEXT|CONFIG_PATH|SKIP_VERIFY|TLS_SERVER_NAME)',
);

/** Loaders, runtimes and package managers add variables with each release, so all of their names are reserved. */
const reservedFamilies = matchWhole(
  '(LD|DYLD|GLIBC|OPENSSL|BASH|XDG|SYSTEMD|GIT|NODE|BUN|DENO|YARN|COREPACK|PIP|GEM|LUA|ERL|_?JAVA|JDK|DOTNET|CORECLR|COMPlus)_\\w+',
  '(PYTHON|PERL|RUBY)\\w*',
);
/** npm reads these names in any letter case. */
const npmSettings = /^p?npm_config_/i;
/** The names in those families that hold only a credential or a label, such as `NODE_AUTH_TOKEN` and `LD_SDK_KEY`. */
const familyExceptions = matchWhole(
  'NODE_ENV|DOTNET_ENVIRONMENT',
  '\\w+_(TOKEN|PASSWORD|SECRET|KEY|USER|USERNAME|NAME|EMAIL|ID)',
);

/**
 * Reports whether a variable is known to make a program load other code, write files or trust another server. Without
 * this check, everyone who can add a field to a secret could run code wherever the secret is used.
 * No such list is complete.
 */
export const isReservedVariable = (name: string): boolean =>
  reservedNames.test(name) || ((reservedFamilies.test(name) || npmSettings.test(name)) && !familyExceptions.test(name));
