// simdjson's On-Demand parser as a contestant. ../README.md describes its input and output. It finds numRecords and the
// statistics of id in each text, and counts the files whose bounds overlap [lower, upper].
#include <chrono>
#include <iostream>
#include <string>
#include <vector>

#include <simdjson.h>

using simdjson::padded_string_view;

// split returns the lines of a file, each of which ends with a line break.
static std::vector<padded_string_view> split(const simdjson::padded_string &file) {
	std::vector<padded_string_view> lines;
	std::string_view rest = file;
	for (size_t end; (end = rest.find('\n')) != rest.npos; rest.remove_prefix(end + 1))
		lines.emplace_back(rest.data(), end, rest.size() + simdjson::SIMDJSON_PADDING);
	return lines;
}

static int64_t count(const std::vector<padded_string_view> &texts, int64_t lower, int64_t upper) {
	simdjson::ondemand::parser parser;
	int64_t files = 0;
	for (const auto &text : texts) {
		simdjson::ondemand::document statistics = parser.iterate(text);
		int64_t rows = statistics["numRecords"];
		int64_t min = statistics["minValues"]["id"];
		int64_t max = statistics["maxValues"]["id"];
		int64_t nulls = statistics["nullCount"]["id"];
		files += nulls < rows && min <= upper && max >= lower;
	}
	return files;
}

int main(int argc, char **argv) {
	if (argc != 4) {
		std::cerr << "usage: bounds FILE LOWER UPPER\n";
		return 2;
	}
	simdjson::padded_string file;
	std::vector<padded_string_view> texts;
	for (std::string line; std::getline(std::cin, line);) {
		if (line == "prepare texts deltars") {
			file = simdjson::padded_string::load(argv[1]).value();
			texts = split(file);
			std::cout << "{}" << std::endl;
		} else if (line == "run texts deltars") {
			auto start = std::chrono::steady_clock::now();
			int64_t files = count(texts, std::stoll(argv[2]), std::stoll(argv[3]));
			std::chrono::duration<double> took = std::chrono::steady_clock::now() - start;
			std::cout << R"({"seconds":)" << took.count() << R"(,"answer":)" << files << "}" << std::endl;
		} else {
			std::cout << R"({"unsupported":true})" << std::endl;
		}
	}
}
