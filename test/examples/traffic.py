"""Makes traffic for firewall.test.ts. It is in Python because Node has no raw sockets."""
import itertools, json, socket, struct, sys, threading, time

SYN, ACK = 0x02, 0x10


def serve(port):
	"""Reads each connection to its end, and then confirms it."""
	def read(connection):
		with connection:
			while connection.recv(65536):
				pass
			connection.sendall(b'ok')

	server = socket.create_server(('', int(port)), family=socket.AF_INET6, dualstack_ipv6=True, backlog=1024)
	print('ready', flush=True)
	while True:
		threading.Thread(target=read, args=[server.accept()[0]]).start()


def send(source, host, port, connections, size):
	"""Sends `size` bytes on each connection in turn, until one fails. Prints how many were confirmed, and the time."""
	served, start = 0, time.monotonic()
	try:
		while served < int(connections):
			with socket.create_connection((host, int(port)), 60, (source, 0)) as connection:
				connection.sendall(bytes(int(size)))
				connection.shutdown(socket.SHUT_WR)
				if connection.recv(2) != b'ok':
					break
			served += 1
	except OSError:
		pass
	print(json.dumps({'served': served, 'seconds': time.monotonic() - start}))


def forge(source, host, port):
	"""Keeps sending SYNs, ACKs and data in the name of `source`, from ports 2000 to 2999, without seeing any answer."""
	raw = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_RAW)
	addresses = socket.inet_aton(source) + socket.inet_aton(host)

	def emit(source_port, flags, ack=0, size=0):
		sequence = 0 if flags == SYN else 1
		header = struct.pack('!HHIIBBH', source_port, int(port), sequence, ack, 5 << 4, flags, 65535)
		checksum = -int.from_bytes(addresses + struct.pack('!HH', 6, 20 + size) + header, 'big') % 65535
		ip_header = struct.pack('!BBHIBBH', 0x45, 0, 0, 0, 64, 6, 0) + addresses
		raw.sendto(ip_header + header + struct.pack('!HH', checksum, 0) + bytes(size), (host, 0))

	# Connection tracking takes one of these guesses for the end of the handshake.
	emit(2000, SYN)
	for guess in range(0, 2**32, 60_000):
		emit(2000, ACK, guess)
	for turn in itertools.count():
		other_port = 2001 + turn % 999
		emit(other_port, SYN)
		for source_port, ack in itertools.product([2000, other_port], [0, 2**31]):
			emit(source_port, ACK, ack, 1400)
		# By now, the packets amount to more than any allowance.
		if turn == 1000:
			print('ready', flush=True)
		time.sleep(0.001)


{'serve': serve, 'send': send, 'forge': forge}[sys.argv[1]](*sys.argv[2:])
