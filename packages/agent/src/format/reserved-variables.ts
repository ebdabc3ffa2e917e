const reservedPattern = new RegExp(
  `^(${[
    'PATH|HOME|SHELL|ENV|IFS|CDPATH|PS[0-4]|PROMPT_COMMAND|MAILPATH|SHELLOPTS|BASHOPTS|BASH_\\w+|ZDOTDIR|XDG_CONFIG_HOME',
    // Bash evaluates the value of an integer variable, so `OPTIND='a[$(command)]'` runs a command despite the quotes.
    'OPTIND|S?RANDOM|SECONDS|HISTCMD|MAILCHECK|BASHPID',
    '(GIT_|PSQL_|SYSTEMD_|MAN)?(PAGER|EDITOR)|VISUAL|LESS(OPEN|CLOSE)|PSQLRC|KUBECONFIG|AWS_CONFIG_FILE',
    'LD_(PRELOAD|AUDIT|LIBRARY_PATH|DEBUG_OUTPUT|PROFILE)|DYLD_\\w+|GCONV_PATH|GLIBC_TUNABLES|OPENSSL_(CONF|ENGINES|MODULES)',
    'NODE_(OPTIONS|PATH|EXTRA_CA_CERTS|TLS_REJECT_UNAUTHORIZED)|(npm_config|NPM_CONFIG)_(node_options|NODE_OPTIONS|script_shell|SCRIPT_SHELL)',
    'PYTHON(PATH|HOME|STARTUP|WARNINGS|USERBASE)|PERL5?(LIB|OPT|DB)|RUBY(LIB|OPT)|PHPRC|PHP_INI_SCAN_DIR',
    'CLASSPATH|(_JAVA|JAVA_TOOL|JDK_JAVA)_OPTIONS|DOTNET_STARTUP_HOOKS|CORECLR_PROFILER\\w*',
    'GIT_(SSH|SSH_COMMAND|EXEC_PATH|ASKPASS|CONFIG\\w*)|SSL_CERT_(FILE|DIR)',
    '(LOCKSTEP|VAULT|BAO)_(\\w*ADDRS?|\\w*PROXY\\w*|CA(CERT\\w*|PATH)|SKIP_VERIFY|TLS_SERVER_NAME)',
  ].join('|')})$`,
);

/**
 * Reports whether a variable is known to make a program load other code or trust another server. Without this check, everyone who
 * can add a field to a secret could run code wherever the secret is used. No such list is complete, but a prefix is.
 */
export const isReservedVariable = (name: string): boolean => reservedPattern.test(name);
