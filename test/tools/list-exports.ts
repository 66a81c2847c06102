import {readFileSync} from 'node:fs';
import {join, resolve} from 'node:path';
import {isTypeReferenceNode, type Node} from 'typescript/unstable/ast';
import {
	API,
	NodeBuilderFlags,
	type Project,
	SignatureKind,
	SymbolFlags,
	type Type,
	type Symbol as TypeScriptSymbol,
} from 'typescript/unstable/sync';

/**
 * Prints docs/exports.txt: what each entry point of the package exports, with the members of its classes and
 * types, and the types that these refer to.
 */
const root = resolve(import.meta.dirname, '../..');
const {name: packageName, exports} = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
const api = new API({cwd: root});
const [{program, checker}] = api
	.updateSnapshot({openProjects: [join(root, 'tsconfig.json')]})
	.getProjects() as [Project];

const isOwn = (symbol: TypeScriptSymbol | undefined): symbol is TypeScriptSymbol =>
	symbol?.declarations.some(({path}) => !path.includes('/node_modules/')) === true;
const byName = (one: {name: string}, other: {name: string}) => (one.name < other.name ? -1 : 1);
const textOf = (type: Type, flags = 0) =>
	checker.typeToString(type, undefined, NodeBuilderFlags.NoTruncation | flags);
const signaturesOf = (type: Type) =>
	[SignatureKind.Call, SignatureKind.Construct].flatMap(kind => checker.getSignaturesOfType(type, kind));

/** Returns the properties that this project has declared, except for `#private` ones. */
const propertiesOf = (type: Type) =>
	checker
		.getPropertiesOfType(type)
		.filter(property => isOwn(property) && !property.name.includes('#'))
		.sort(byName);

/**
 * Returns the type of a property or parameter, and the type aliases that its annotation names, which the
 * compiler forgets when it flattens a union such as `Reference | undefined`.
 */
function typesOf(symbol: TypeScriptSymbol): ReadonlyArray<Type | undefined> {
	const types = [checker.getTypeOfSymbol(symbol)];
	const visit = (node: Node): void => {
		const named = isTypeReferenceNode(node) ? checker.getTypeFromTypeNode(node) : undefined;
		if (named?.getAliasSymbol()) types.push(named);
		node.forEachChild(visit);
	};
	const declaration: (Node & {readonly type?: Node}) | undefined = symbol.declarations[0]?.resolve();
	if (isOwn(symbol) && declaration?.type) visit(declaration.type);
	return types;
}

/** Adds the named types that a program can reach from `type` to `found`. */
function collectTypes(type: Type | undefined, found: Set<TypeScriptSymbol>, seen: Set<Type>): void {
	if (type === undefined || seen.has(type)) return;
	seen.add(type);
	const alias = type.getAliasSymbol();
	if (isOwn(alias)) found.add(alias);
	const parts = [
		...(type.isUnionType() || type.isIntersectionType() ? type.getTypes() : []),
		...(type.isTypeReference() ? checker.getTypeArguments(type) : []),
		...propertiesOf(type).flatMap(typesOf),
		...signaturesOf(type).flatMap(signature => [
			...signature.getParameters().flatMap(typesOf),
			checker.getReturnTypeOfSignature(signature),
		]),
	];
	for (const part of parts) collectTypes(part, found, seen);
}

function describeProperty(property: TypeScriptSymbol): string {
	const name = property.name.replace(/^__@(\w+)@\d+$/, '[$1]');
	return `${name}${property.flags & SymbolFlags.Optional ? '?' : ''}: ${textOf(checker.getTypeOfSymbol(property)!)}`;
}

/** Returns one line for each member of an object type, or for each alternative of a union. */
function describeType(type: Type): readonly string[] {
	const describeAlternative = (each: Type) => {
		const properties = propertiesOf(each).map(describeProperty);
		return properties.length > 0 ? `{ ${properties.join('; ')} }` : textOf(each);
	};
	if (type.isUnionType()) return type.getTypes().map(each => `| ${describeAlternative(each)}`);
	const properties = propertiesOf(type).map(describeProperty);
	return properties.length > 0 ? properties : [textOf(type, NodeBuilderFlags.InTypeAlias)];
}

const typeOf = (symbol: TypeScriptSymbol): Type =>
	symbol.flags & SymbolFlags.Value
		? checker.getTypeOfSymbol(symbol)!
		: checker.getDeclaredTypeOfSymbol(symbol);

function describeSymbol(name: string, symbol: TypeScriptSymbol): string {
	const block = (kind: string, lines: readonly string[]) =>
		[`${kind} ${name}${name === symbol.name ? '' : ` (${symbol.name})`}`, ...lines].join('\n\t');
	if (!(symbol.flags & SymbolFlags.Class))
		return block(symbol.flags & SymbolFlags.Value ? 'value' : 'type', describeType(typeOf(symbol)));
	const parameters = signaturesOf(typeOf(symbol))[0]!.getParameters().map(describeProperty);
	const members = propertiesOf(checker.getDeclaredTypeOfSymbol(symbol)).map(describeProperty);
	return block('class', [`new (${parameters.join(', ')})`, ...members]);
}

function describeEntry(entry: string, target: string): string {
	const file = program.getSourceFile(join(root, target.replace('dist/', '').replace(/\.js$/, '.ts')))!;
	const exported = checker
		.getExportsOfModule(checker.getSymbolAtLocation(file)!)
		.map(alias => ({name: alias.name, symbol: checker.getAliasedSymbol(alias)}))
		.sort(byName);
	const referred = new Set<TypeScriptSymbol>();
	const seen = new Set<Type>();
	for (const {symbol} of exported) collectTypes(typeOf(symbol), referred, seen);
	for (const {symbol} of exported) referred.delete(symbol);
	return [
		`# ${packageName}${entry.slice(1)}\n`,
		...exported.map(({name, symbol}) => `export ${describeSymbol(name, symbol)}`),
		...[...referred].sort(byName).map(symbol => describeSymbol(symbol.name, symbol)),
	].join('\n');
}

const entries = Object.entries<string>(exports).filter(([, target]) => target.endsWith('.js'));
const header =
	'Generated by `npm run exports`. Types without `export` can be reached, but their names are not public.';
process.stdout.write(`${[header, ...entries.map(entry => describeEntry(...entry))].join('\n\n')}\n`);
api.close();
