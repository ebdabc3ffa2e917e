const months = 'January February March April May June July August September October November December'.split(' ');
const weekdays = 'Sunday Monday Tuesday Wednesday Thursday Friday Saturday'.split(' ');
const layoutElement =
  /January|Monday|(?:Jan|Mon)(?![a-z])|MST|PM|pm|[Z-]07(?::00:00|0000|:00|00)?|[.,](?:0+|9+)(?!\d)|2006|002|__2|_2(?!006)|0[1-6]|15|[1-5]/g;

/** Formats a date in UTC using a Go layout, whose reference time is Monday, 2 January 2006, 15:04:05. */
export function formatGoTime(layout: string, date: Date): string {
  const month = months[date.getUTCMonth()] ?? '';
  const weekday = weekdays[date.getUTCDay()] ?? '';
  const year = date.getUTCFullYear();
  const hours = date.getUTCHours();
  const names: { readonly [element: string]: string } = {
    January: month,
    Jan: month.slice(0, 3),
    Monday: weekday,
    Mon: weekday.slice(0, 3),
    PM: hours < 12 ? 'AM' : 'PM',
    pm: hours < 12 ? 'am' : 'pm',
    MST: 'UTC',
  };
  const numbers: { readonly [element: string]: number } = {
    1: date.getUTCMonth() + 1,
    2: date.getUTCDate(),
    3: hours % 12 || 12,
    4: date.getUTCMinutes(),
    5: date.getUTCSeconds(),
    6: year % 100,
    15: hours,
    2006: year,
  };
  const dayOfYear = Math.floor((date.getTime() - Date.UTC(year, 0, 0)) / 86_400_000);
  return layout.replace(layoutElement, (element) => {
    if (element.startsWith('Z')) return 'Z';
    if (element.startsWith('-')) return element.replace('-07', '+00');
    if (/^[.,]/.test(element)) return formatFraction(element, date.getUTCMilliseconds());
    const number = element === '002' || element === '__2' ? dayOfYear : numbers[element.replace(/^[0_]/, '')];
    return names[element] ?? String(number).padStart(element.length, element.startsWith('_') ? ' ' : '0');
  });
}

/** Formats `.000`, or `.999`, which omits trailing zeros. */
function formatFraction(element: string, ms: number): string {
  const fraction = `${element[0]}${String(ms).padStart(3, '0')}000000`.slice(0, element.length);
  return element.endsWith('9') ? fraction.replace(/[.,]?0*$/, '') : fraction;
}
