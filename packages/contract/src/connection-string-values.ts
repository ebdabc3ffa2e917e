// Keeps a value that is inserted into a connection string from changing the string's settings. The rules are those of
// "Connection Strings in ADO.NET", ODBC's SQLDriverConnect, and libpq's "Keyword/Value Connection Strings".
import { gap, type Insertion, joinWithGaps } from './text-gaps.ts';

/** `odbc` includes the JDBC and PDO strings that separate their properties with semicolons. */
type Dialect = 'ado.net' | 'odbc' | 'libpq';

/** Where a value lands. `address` is the text before the first semicolon, as in `jdbc:sqlserver://db;user=app`. */
export type SettingPlace = { readonly kind: 'address' } | QuotedPlace | UnquotedPlace;

interface QuotedPlace {
  readonly kind: 'quoted';
  readonly dialect: Dialect;
  readonly closingMark: string;
  /** Whether the quotes enclose settings of their own, as in `Extended Properties="DSN=a;PWD=b"`. */
  readonly isNested: boolean;
  /** Set if the text may have another syntax, which would keep the escapes. It says how to remove the doubt. */
  readonly ambiguity: string | undefined;
}

interface UnquotedPlace {
  readonly kind: 'unquoted';
  readonly dialect: Dialect;
  /** Whether the inserted value can be the start of the setting's value. */
  readonly isAtStart: boolean;
  readonly isAtEnd: boolean;
  /** Whether the inserted value is the setting's whole value, and another setting follows. */
  readonly precedesSetting: boolean;
}

interface Syntax {
  /** Matches one setting and its separator. It captures the key, and then a quoted or an unquoted value. */
  readonly setting: RegExp;
  /** A text needs one of these keys to count as a connection string. */
  readonly knownKey: RegExp;
  readonly quoteName: string;
}

const semicolonKey =
  /^(?:password|pwd|user(?: ?id| ?name)?|uid|server|host(?:name)?|data ?source|database|dbname|driver|dsn|\w*endpoint|\w*(?:account|access)key)$/i;

const syntaxes: { readonly [dialect in Dialect]: Syntax } = {
  'ado.net': {
    setting: /([^=;]*)(?:=\s*(?:("[^"]*(?:""[^"]*)*"|'[^']*(?:''[^']*)*')\s*|(?![\s"'])([^;]*)))?(?:;|$)/gy,
    knownKey: semicolonKey,
    quoteName: 'double quotes',
  },
  odbc: {
    setting: /([^=;]*)(?:=\s*(?:(\{[^}]*(?:\}\}[^}]*)*\})\s*|(?![\s{])([^;]*)))?(?:;|$)/gy,
    knownKey: semicolonKey,
    quoteName: 'braces',
  },
  libpq: {
    // Text with double quotes around its values is meant for another reader.
    setting: /([\w\0]+)(?:\s*=\s*(?:('[^'\\]*(?:\\.[^'\\]*)*')|(?![\s"'])([^\s;]*)))?(?:\s+|$)/gy,
    knownKey: /^(?:host|hostaddr|dbname|user|password)$/,
    quoteName: 'single quotes, and put spaces around its "="',
  },
};

/**
 * Returns the place of each gap between `texts`, if they are one connection string and nothing else. A gap outside the
 * values has no place, because it stands for whole settings. Only the texts decide the result.
 */
export function listSettingPlaces(texts: readonly string[]): readonly (SettingPlace | undefined)[] {
  const text = joinWithGaps(texts).trim();
  if (/[\r\n]/.test(text) || !text.includes('=')) return [];
  // One setting without a separator could be a line of any file.
  const libpqPlaces = /[^\s=]\s+[^\s=]/.test(text) ? parseSettings(text, 'libpq') : undefined;
  if (libpqPlaces !== undefined) return libpqPlaces;
  if (!text.includes(';')) return [];

  const address = /^[a-z][\w+.-]*:(?!\s)[^;]*/i.exec(text)?.[0] ?? '';
  const isOdbc = address !== '' || /(?:^|;)\s*(?:driver|dsn|filedsn)\s*=/i.test(text);
  const places = parseSettings(text.slice(address.length), isOdbc ? 'odbc' : 'ado.net', /^jdbc:/i.test(address));
  if (places === undefined) return [];
  return [...listGapOffsets(address).map(() => ({ kind: 'address' }) as const), ...places];
}

/**
 * Returns the text that stands for `value` in a connection string. Only a value within quotes or braces is escaped,
 * and only if the text can be nothing else.
 */
export function escapeForSetting(value: string, place: SettingPlace): Insertion {
  switch (place.kind) {
    case 'address':
      return value.includes(';')
        ? refuse('would end the address: remove its semicolon')
        : { kind: 'text', text: value };
    case 'quoted':
      return escapeWithinQuotes(value, place);
    case 'unquoted':
      return needsQuotes(value, place)
        ? refuse(`would be misread: enclose the setting's value in ${syntaxes[place.dialect].quoteName}`)
        : { kind: 'text', text: value };
    default:
      return place satisfies never;
  }
}

/** Returns undefined unless all of `text` is a list of settings. */
function parseSettings(
  text: string,
  dialect: Dialect,
  allowsAnyKeys = false,
): readonly (SettingPlace | undefined)[] | undefined {
  const { setting, knownKey } = syntaxes[dialect];
  const matches = [...text.matchAll(setting)];
  const settings = matches.map(([whole, key = '', quoted, unquoted]) => ({ whole, key, quoted, unquoted }));
  const length = settings.reduce((sum, { whole }) => sum + whole.length, 0);
  if (length < text.length || !(allowsAnyKeys || settings.some(({ key }) => knownKey.test(key.trim()))))
    return undefined;

  const assigned = settings.filter(({ quoted, unquoted }) => (quoted ?? unquoted) !== undefined);
  const hasBareWord = settings.some(
    ({ key, quoted, unquoted }) => (quoted ?? unquoted) === undefined && /[^\s\0]/.test(key),
  );
  const mayBeScript = assigned.every(({ whole, key }) =>
    dialect === 'libpq' ? /^[\w\0]+=(?!\s)/.test(whole) : isVariableName(key.trim()),
  );
  // libpq rejects a word without a value. After a single variable, such a word is a command or prose.
  if (hasBareWord && (dialect === 'libpq' || (mayBeScript && assigned.length < 2 && !allowsAnyKeys))) return undefined;

  const places: (SettingPlace | undefined)[] = [];
  let end = 0;
  for (const { whole, key, quoted, unquoted } of settings) {
    end += whole.length;
    for (const _offset of listGapOffsets(key)) places.push(undefined);
    if (quoted !== undefined) {
      const place = {
        kind: 'quoted',
        dialect,
        closingMark: quoted.slice(-1),
        isNested: dialect !== 'libpq' && quoted.includes('='),
        ambiguity: describeAmbiguity(dialect, { hasBareWord, mayBeScript }),
      } as const;
      for (const _offset of listGapOffsets(quoted)) places.push(place);
    }
    for (const place of listUnquotedPlaces(unquoted?.trimEnd() ?? '', dialect, end < text.length)) places.push(place);
  }
  return places;
}

/** Scripts write a variable's name in one case, and without spaces. */
function isVariableName(key: string): boolean {
  return /^(?:[a-z\d_\0]+|[A-Z\d_\0]+)$/.test(key);
}

function describeAmbiguity(
  dialect: Dialect,
  { hasBareWord, mayBeScript }: { readonly hasBareWord: boolean; readonly mayBeScript: boolean },
): string | undefined {
  if (hasBareWord) return 'a word without "=" suggests other text: give each setting a value';
  // No script encloses a value in braces.
  if (!mayBeScript || dialect === 'odbc') return undefined;
  return dialect === 'libpq'
    ? 'the text could also be a shell\'s assignments: for libpq, put spaces around one "="'
    : "the text could also be a shell's assignments: for ADO.NET, capitalize one key, as in Password";
}

function listUnquotedPlaces(value: string, dialect: Dialect, hasNextSetting: boolean): readonly UnquotedPlace[] {
  const offsets = listGapOffsets(value);
  // A gap next to other gaps can be at either end, because their values may be empty.
  return offsets.map((offset, index) => ({
    kind: 'unquoted',
    dialect,
    isAtStart: offset === index,
    isAtEnd: value.length - offset === offsets.length - index,
    precedesSetting: hasNextSetting && value === gap,
  }));
}

function listGapOffsets(text: string): readonly number[] {
  const offsets: number[] = [];
  for (let at = text.indexOf(gap); at >= 0; at = text.indexOf(gap, at + 1)) offsets.push(at);
  return offsets;
}

function needsQuotes(value: string, { dialect, isAtStart, isAtEnd, precedesSetting }: UnquotedPlace): boolean {
  if (dialect === 'libpq') {
    // libpq skips white space after `=`, so it would take the next setting for the value.
    if (value === '') return precedesSetting;
    return /[ \t-\r\\]/.test(value) || (isAtStart && value.startsWith("'"));
  }
  // ADO.NET reads `==` as an equals sign within the key.
  const specialStart = dialect === 'odbc' ? /^[\s{]/ : /^[\s"'=]/;
  return /[;\p{Cc}]/u.test(value) || (isAtStart && specialStart.test(value)) || (isAtEnd && value !== value.trimEnd());
}

function escapeWithinQuotes(value: string, { dialect, closingMark, isNested, ambiguity }: QuotedPlace): Insertion {
  if (isNested && value.includes(';')) return refuse('would end a nested setting: remove its semicolon');
  const isLibpq = dialect === 'libpq';
  const escape = (text: string): string =>
    isLibpq ? text.replace(/['\\]/g, '\\$&') : text.replaceAll(closingMark, closingMark.repeat(2));
  const withoutEscapes = isLibpq ? value.replace(/\\['\\]/g, '') : value.replaceAll(closingMark.repeat(2), '');
  // `it''s` may be a password, or the escaped form of `it's`.
  const looksEscaped = withoutEscapes !== value && escape(withoutEscapes) === withoutEscapes;
  if (looksEscaped) return refuse('may be escaped already: choose another value');
  const text = escape(value);
  if (text !== value && ambiguity !== undefined) return refuse(`needs an escape, but ${ambiguity}`);
  return { kind: 'text', text };
}

function refuse(problem: string): Insertion {
  return { kind: 'refused', within: 'a connection string', problem };
}
